using Orchestrator.Core.Options;
using Orchestrator.Manager.Leader.Autoscaling;

namespace Orchestrator.Manager.Api.Autoscaling;

/// <summary>Applies the autoscaling rules to requests that create or update a service. Pure.</summary>
internal static class AutoscaleRequests
{
    /// <summary>An update that enables autoscaling without a count starts from the current one, not from 1.</summary>
    public static void KeepReplicaCount(ServiceSpecDto sent, StateSnapshot state, Service stored)
    {
        var omitsCount = sent.Mode is null or { Replicated.Replicas: null }
            or { Replicated: null, Global: null, ReplicatedJob: null, GlobalJob: null };
        var isAutoscaled = sent.Labels?.ContainsKey(AutoscaleOptions.Policy.Label) == true;
        if (isAutoscaled && omitsCount && stored.Spec.Mode.Kind == ModeKind.Replicated)
            sent.Mode = (sent.Mode ?? new()) with { Replicated = new() { Replicas = state.ReplicasOf(stored) } };
    }

    /// <param name="state">the state before the spec is stored</param>
    public static IEnumerable<string> Warnings(ServiceSpec spec, StateSnapshot state)
    {
        var changesCount = state.ServiceNamed(spec.Name) is { } old && AutoscaleOptions.Of(old.Spec) is not null
            && state.ReplicasOf(old) != spec.Mode.Replicas;
        if (AutoscaleOptions.Of(spec) is not { } policy)
        {
            // Docker's client drops the extension x-swarmnet-autoscale from a Compose file.
            if (changesCount)
                yield return $"service {spec.Name} is no longer autoscaled, and its count changes to "
                    + $"{spec.Mode.Replicas}: the update lacks the label {AutoscaleOptions.Policy.Label}";
            yield break;
        }
        // Only a warning: the API cannot distinguish "docker service scale" from a deploy, which must not fail.
        if (changesCount)
            yield return $"service {spec.Name} is autoscaled, so the requested count of {spec.Mode.Replicas} has no "
                + $"effect: change min and max in the label {AutoscaleOptions.Policy.Label}, or remove it";
        if (policy.HasQuery && PrometheusUrl.Of(state.Cluster?.Spec) is null)
            yield return "the autoscaling query has no data until an administrator runs swarmnet update "
                + "--prometheus-url URL";
        if (policy.Targets.FirstOrDefault(t => t is { Metric: AutoscaleMetric.Cpu, IsPercent: false }) is { } cpu
            && state.Nodes.Count > 0
            && state.Nodes.Values.All(node => node.Description.Resources.NanoCpus < cpu.Value * 1e9))
            yield return "the autoscaling target for cpu is a number of cores that no node has: add % for a percentage";
        var limits = spec.Template.TotalLimits();
        foreach (var target in policy.Targets.Where(t => t.Metric is AutoscaleMetric.Cpu or AutoscaleMetric.Memory))
        {
            var limit = target.Metric == AutoscaleMetric.Cpu ? limits?.NanoCpus / 1e9 : limits?.MemoryBytes;
            if (limit > 0 && target.PerTask(spec) * (1 + policy.Up.Tolerance) >= limit)
                yield return $"the autoscaling target for {AutoscaleSyntax.KeyOf(target.Metric)} never scales up, "
                    + "because the tasks' limit keeps them within its tolerance: lower the target, or raise the limit";
        }
    }
}
