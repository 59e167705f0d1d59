using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Allocation.Domains;

/// <summary>The share of requests for the canary tasks of an update. Pure.</summary>
internal static class CanarySplit
{
    public static TrafficSplit? Of(StateSnapshot state, Service service) =>
        service.UpdateStatus is { Canary: > 0 } && CanaryOptions.Traffic.Of(service.Spec) is { } percent
            ? new TrafficSplit { Revision = service.TemplateRevision, Percent = percent }
            : null;
}
