using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>Checks that incoming requests can wake a service that autoscales to zero replicas (min=0).</summary>
internal static class ActivationSupport
{
    /// <param name="stored">the current spec; if it already has min=0, a node before 0.3 does not block updates</param>
    public static void Require(StateSnapshot state, ServiceSpec spec, ServiceSpec? stored)
    {
        if (ActivationOptions.ScalesToZero(spec) && (stored is null || !ActivationOptions.ScalesToZero(stored))
            && state.Nodes.Values.FirstOrDefault(ActivationOptions.CannotHold) is { } older)
            throw ApiException.Unavailable(
                $"autoscaling with min=0 is not available yet: node {older.Description.Hostname} runs an older version "
                + "of swarmnet; upgrade it, or set min=1", ErrorCodes.UpgradeRequired);
    }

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
