using System.Diagnostics.Metrics;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Metrics of autoscaled services, from the stored state. A worker has none.</summary>
internal static class AutoscaleGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        Add("swarmnet_autoscale_min_replicas", "Minimum replicas of an autoscaled service", (policy, _) => policy.Min);
        Add("swarmnet_autoscale_max_replicas", "Maximum replicas of an autoscaled service", (policy, _) => policy.Max);
        Add("swarmnet_autoscale_limited", "1 if the maximum or the quota keeps the service from scaling up",
            (_, last) => last?.Limit is ScalingLimit.Maximum or ScalingLimit.Quota ? 1 : 0);
        Add("swarmnet_autoscale_missing_metrics", "Autoscaling metrics whose data is missing or incomplete",
            (_, last) => last?.Metrics.Count(metric => metric.Problem.Length > 0) ?? 0);

        void Add(string name, string help, Func<AutoscalePolicy, ScalingDecision?, long> read) =>
            meter.AddStateGauge(context, name, help, state =>
                from service in state.Services.Values
                let policy = AutoscaleOptions.Of(service.Spec)
                where policy is not null
                select new Measurement<long>(
                    read(policy, state.AutoscalerOf(service.Id)?.Decisions.LastOrDefault()),
                    StateGauges.LabelsOf(service.Namespace, service.Spec.Name)));
    }
}
