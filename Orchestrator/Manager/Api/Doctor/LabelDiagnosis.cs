using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Reports the stored cluster labels and allow-list entries that have no effect.</summary>
internal static class LabelDiagnosis
{
    private const int MaxFindings = 20;

    public static IEnumerable<Finding> Of(StateSnapshot state) =>
        (state.Cluster is { } cluster ? IneffectiveLabels.OfCluster(cluster.Spec.Labels) : [])
            .Concat(state.Services.Values.SelectMany(service => NetworkPolicyChecks.UnknownCallers(state, service.Spec)
                .Select(text => service.Namespace.Length == 0 ? text : $"namespace {service.Namespace}: {text}")))
            .Take(MaxFindings)
            .Select(warning => new Finding(
                Severity.Warn, "labels", warning, "the setting is not applied", "correct or remove the label"));
}
