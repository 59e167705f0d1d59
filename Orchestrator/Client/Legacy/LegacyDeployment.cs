using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Legacy;

/// <summary>Adapts a deployment to a manager before version 0.6.</summary>
internal static class LegacyDeployment
{
    /// <summary>Versions 0.4 and 0.5 take a batch only from a caller who may plan or update services. A role that only
    /// writes secrets or removes services must send its requests one by one.</summary>
    public static async Task<bool> NeedsSingleRequestsAsync(Invocation cli, bool isSubmission, CancellationToken ct) =>
        await cli.Api.GetFeaturesAsync(ct) is { Format: >= Formats.DataSafety and < Formats.Version06 }
        && (await cli.Api.GetIdentityAsync(null, isSubmission ? "update" : "plan", "service", ct)).Allowed == false;

    /// <summary>Versions before 0.4 would ignore the update strategy OnDelete, and would promote the canary of a paused
    /// update instead of resuming it.</summary>
    public static async Task<ServiceChange> AdaptAsync(Invocation cli, ServiceChange change, CancellationToken ct)
    {
        if (change.Desired.Labels?.ContainsKey(RolloutLabels.OnDelete) == true)
            await cli.Api.RequireFormatAsync(Formats.DataSafety, "the update strategy OnDelete", ct);
        return change.Desired.Labels?.ContainsKey(ServiceOptions.UpdateCanary.Label) == true
            && (await cli.Api.GetFeaturesAsync(ct)).Format < Formats.DataSafety
            ? change with { Resumes = false }
            : change;
    }
}
