using Microsoft.AspNetCore.Http;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Services;

internal static class ServiceList
{
    public static IEnumerable<Service> Find(StateSnapshot state, HttpContext http)
    {
        var filters = ListFilters.Of(http, "id", "name", "label", "mode", "runtime");
        return state.Services.Values.Where(service =>
            filters.AnyPrefix("id", service.Id.Value)
            && filters.AnyPrefix("name", service.Spec.Name)
            && filters.Labels("label", service.Spec.Labels)
            && filters.Any("mode", mode => mode == ModeName(service.Spec.Mode.Kind))
            && filters.Any("runtime", runtime => runtime == "container"));
    }

    private static string ModeName(ModeKind kind) => kind switch
    {
        ModeKind.Replicated => ModeNames.Replicated,
        ModeKind.Global => ModeNames.Global,
        ModeKind.ReplicatedJob => ModeNames.ReplicatedJob,
        ModeKind.GlobalJob => ModeNames.GlobalJob,
    };
}
