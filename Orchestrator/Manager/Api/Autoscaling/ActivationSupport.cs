using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>Warns about requests that cannot wake a service that autoscales to zero replicas (min=0).</summary>
internal static class ActivationSupport
{
    /// <param name="state">the state before the spec is stored</param>
    public static IEnumerable<string> Warnings(ServiceSpec spec, StateSnapshot state)
    {
        if (ActivationOptions.ScalesToZero(spec) && !spec.Template.Networks.IsEmpty && !HttpOptions.Ports.IsSet(spec))
            yield return $"with min=0, only requests for its domains wake service {spec.Name} and keep it running; if "
                + "other services call it by name, add --http-port";
        if (spec.Mode.Replicas == 0 && AutoscaleOptions.Of(spec) is null
            && state.ServiceNamed(spec.Name) is { } old && state.IsIdle(old))
            yield return $"service {spec.Name} stays at 0 replicas, and requests no longer wake it: set --replicas";
    }
}
