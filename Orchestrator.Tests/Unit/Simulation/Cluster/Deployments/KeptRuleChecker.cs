using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>An allow-list that a command has added or narrowed stays until the files change that rule, or remove the
/// service's domains.</summary>
internal sealed class KeptRuleChecker(CommandLog commands, ICollection<string> effects)
{
    /// <summary>Narrower than the list in the files.</summary>
    public const string ManualList = "10.1.0.0/16";

    private const string Rule = "a command's access rule is kept";

    /// <summary>By service: the list in the files of its last deployment.</summary>
    private readonly Dictionary<ServiceId, string?> _inFiles = [];

    private readonly HashSet<ServiceId> _restricted = [];

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        var command = commands.Between(before, after)?.Command;
        if (command is Command.Deploy deploy && deploy.Covers(deploy.Site))
        {
            var (id, list) = (after.ServiceNamed(deploy.Site)!.Id, ListOf(deploy.Specs.Single(IsSite)));
            if (!_inFiles.TryGetValue(id, out var earlier) || earlier != list)
                _restricted.Remove(id);
            _inFiles[id] = list;
        }
        foreach (var (old, service) in new ViewChanges(before, after).Services.Updated)
            if (!GatewayOptions.Domains.IsSet(service.Spec))
            {
                _restricted.Remove(service.Id);
                _inFiles.Remove(service.Id); // also if files without this service have moved its domain to another
            }
            else if (command is Command.UpdateDirectly && ListOf(old.Spec) != ListOf(service.Spec))
                _restricted.Add(service.Id);
            else if (_restricted.Contains(service.Id))
            {
                SafetyViolation.Unless(
                    ListOf(service.Spec) == ManualList, Rule, () => $"{service.Spec.Name} loses its allow-list");
                if (command is Command.Deploy or Command.RollBack)
                    effects.Add($"{(command is Command.Deploy ? "deployment" : "rollback")} keeps a manual rule");
            }
    }

    private static string? ListOf(ServiceSpec spec) =>
        spec.Labels.GetValueOrDefault(GatewayOptions.AllowedClients.Label);

    private static bool IsSite(ServiceSpec spec) => StackVersion.Sites.Contains(spec.Name);
}
