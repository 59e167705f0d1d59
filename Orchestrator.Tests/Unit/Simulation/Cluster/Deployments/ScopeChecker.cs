using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Unit.Simulation.Raft;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>A deployment or rollback stores the versions that the user has requested, and changes nothing else.
/// </summary>
internal sealed class ScopeChecker(CommandLog commands, ICollection<string> effects)
{
    private const string Requested = "a command stores the requested versions";
    private const string Single = "a deployment of single services changes no others";

    /// <summary>The last command has named its services, and has not joined a deployment that prunes.</summary>
    private bool _keepsAllServices;

    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        switch (commands.Between(before, after)?.Command)
        {
            case Command.Deploy deploy:
                _keepsAllServices = deploy.Only is not null && !JoinsActiveDeployment(before, after);
                CheckDeployment(before, after, deploy);
                break;
            case Command.RollBack rollback:
                _keepsAllServices = false;
                CheckRollback(after, rollback);
                break;
        }
        foreach (var service in _keepsAllServices ? StateChanges.Deleted(before.Services, after.Services) : [])
            SafetyViolation.Unless(false, Single, () => $"{service.Spec.Name} is pruned");
    }

    private static StackRevision? Newest(StateSnapshot state) =>
        state.All(StoredKinds.StackRevisions).Values.LastOrDefault();

    /// <summary>Identical deployments share one outcome.</summary>
    private static bool JoinsActiveDeployment(StateSnapshot before, StateSnapshot after) =>
        Newest(before) is { Deployment.IsActive: true } active && active.Number == Newest(after)!.Number;

    private static void RequireVersions(StateSnapshot state, IEnumerable<ServiceSpec> specs)
    {
        foreach (var spec in specs)
            SafetyViolation.Unless(
                state.In("").ServiceNamed(spec.Name) is { } stored
                && Inputs.Of(stored.Spec).IsSameVersion(Inputs.Of(spec)),
                Requested, () => $"{spec.Name} does not get {Inputs.Of(spec)}");
    }

    private void CheckDeployment(StateSnapshot before, StateSnapshot after, Command.Deploy deploy)
    {
        RequireVersions(after, deploy.Specs.Where(spec => deploy.Covers(spec.Name)));
        var awaited = Newest(after)!.Deployment!.Services;
        foreach (var spec in deploy.Specs.Where(spec => deploy.Covers(spec.Name)))
            SafetyViolation.Unless(awaited.Contains(spec.Name), Requested, () => $"{spec.Name} is not awaited");
        if (deploy.Only is not { } named)
            return;
        foreach (var service in StateChanges.Written(before.Services, after.Services))
            SafetyViolation.Unless(
                deploy.Covers(service.Spec.Name) || (before.Service(service.Id) is { } old
                    && old.Revision == service.Revision && Canonical.Same(old.Spec, service.Spec)),
                Single, () => $"{service.Spec.Name} is changed");
        foreach (var service in StateChanges.Deleted(before.Services, after.Services))
            SafetyViolation.Unless(false, Single, () => $"{service.Spec.Name} is removed");
        effects.Add($"single services {(deploy.Covers(Migration) ? "with" : "without")} the migration");
        if (!named.Contains(Migration) && deploy.Covers(Migration))
            effects.Add("single service awaits the migration");
        if (after.Services.Values.Any(service => deploy.Specs.All(spec => spec.Name != service.Spec.Name)))
            effects.Add("single services keep an orphan");
    }

    private void CheckRollback(StateSnapshot after, Command.RollBack rollback)
    {
        RequireVersions(after, rollback.Target.Services.Select(service => service.Spec));
        if (rollback.NamesTarget)
            effects.Add($"rollback --to: {(rollback.Target.HasSucceeded ? "successful" : "unsuccessful")} revision");
    }
}
