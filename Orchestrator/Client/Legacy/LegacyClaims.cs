using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Legacy;

/// <summary>Managers before version 0.6 cannot enforce a single-writer claim. A manifest with ReadWriteOncePod must
/// still deploy there, so it gets its claim only after the upgrade.</summary>
internal static class LegacyClaims
{
    private static string Label => ServiceOptions.SingleWriter.Label;

    public static async Task<StackChanges> OmitAsync(
        Invocation cli, StackPlan plan, StackChanges changes, CancellationToken ct)
    {
        var claiming = changes.Services.Where(change => change.Desired.Labels?.ContainsKey(Label) == true).ToList();
        if (!plan.IsFromManifests || claiming.Count == 0
            || (await cli.Api.GetFeaturesAsync(ct)).ClusterFormat >= Formats.Version06)
            return changes;
        cli.Error.WriteLine("Warning: a single writer is not enforced for "
            + $"{string.Join(", ", claiming.Select(change => change.Name))}. Upgrade all managers, and deploy again.");
        return changes with { Services = [.. changes.Services.Select(WithoutClaim)] };
    }

    private static ServiceChange WithoutClaim(ServiceChange change) => change with
    {
        Desired = change.Desired with
        {
            Labels = change.Desired.Labels?.Where(label => label.Key != Label).ToDictionary(),
        },
    };
}
