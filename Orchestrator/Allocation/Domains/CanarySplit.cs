using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Allocation.Domains;

/// <summary>The share of requests for the canary tasks of an update. Pure.</summary>
internal static class CanarySplit
{
    public static TrafficSplit? Of(StateSnapshot _, Service service) =>
        IsCanaryStage(service) && CanaryOptions.Traffic.Of(service.Spec) is { } percent
            ? new TrafficSplit { Revision = service.TemplateRevision, Percent = percent }
            : null;

    /// <summary>
    /// From the start of an update to its promotion, rollback or completion. An update that is paused by a failure
    /// stays in the stage, so its canaries get no more requests than before.
    /// </summary>
    public static bool IsCanaryStage(Service service) =>
        service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, Canary: > 0, From: { } from }
        && from != service.TemplateRevision;
}
