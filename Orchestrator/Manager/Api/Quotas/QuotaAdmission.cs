using System.Globalization;
using Orchestrator.Control.Quotas;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Quotas;

/// <summary>Enforces quotas, like Kubernetes' ResourceQuota admission. The admitted changes fail to commit if the
/// namespace object has changed meanwhile. Pure.</summary>
internal static class QuotaAdmission
{
    private const decimal Nano = 1_000_000_000;
    private const decimal Mebibyte = 1024 * 1024;

    public static bool Applies(StateSnapshot state, string ns) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(ns) is { Quota.IsUnlimited: false };

    /// <summary>A change that does not increase usage is admitted even while the namespace is over quota.</summary>
    /// <exception cref="ApiException">the changes would exceed the quota, or the namespace is gone</exception>
    public static ImmutableArray<Change> Admit(StateSnapshot state, string ns, ImmutableArray<Change> changes)
    {
        if (!changes.Any(change => change.Value is INamespaced))
            return changes;
        if (!state.All(StoredKinds.Namespaces).TryGetValue(ns, out var stored))
            return ns == Namespaces.Default
                ? changes
                : throw ApiException.Conflict($"namespace {ns} was removed");
        if (stored.Quota.IsUnlimited)
            return changes.Insert(0, Change.Precondition(stored));
        QuotaUsage added = default;
        foreach (var next in changes.Select(change => change.Value).OfType<Service>())
        {
            var old = state.Service(next.Id);
            var growth = QuotaUsage.Of(state, next) - (old is null ? default : QuotaUsage.Of(state, old));
            RequireBoundedUsage(stored, ns, next.Spec, baseline: growth.Tasks > 0 ? null : old?.Spec);
            added += growth;
        }
        RequireWithin(stored, QuotaUsage.Of(state, ns), added);
        // Updating the namespace makes concurrent admissions conflict. The update comes last, because an earlier change
        // may require the namespace's current version.
        return changes.Add(Change.Update(stored));
    }

    /// <summary>A quota can count only services that have limits, and whose job runs do not overlap.</summary>
    /// <param name="baseline">the old spec, whose violations are tolerated; null if new or scaled up</param>
    private static void RequireBoundedUsage(ClusterNamespace stored, string ns, ServiceSpec spec, ServiceSpec? baseline)
    {
        if (stored.Quota.NanoCpus is not null)
            RequireLimit(ns, spec, baseline, QuotaUsage.CpuLimit, "CPU", "--limit-cpu", "cpus");
        if (stored.Quota.MemoryBytes is not null)
            RequireLimit(ns, spec, baseline, QuotaUsage.MemoryLimit, "memory", "--limit-memory", "memory");
        if (AllowsOverlap(spec) && (baseline is null || !AllowsOverlap(baseline)))
            throw ApiException.Forbidden(
                $"namespace {ns} has a quota, so the runs of {spec.Name} must not overlap: set "
                + $"--concurrency, or the label {ServiceOptions.ScheduleOverlap.Label}, to forbid or replace",
                ErrorCodes.QuotaExceeded);
    }

    private static void RequireLimit(
        string ns, ServiceSpec spec, ServiceSpec? baseline, Func<ServiceSpec, long> limit, string resource,
        string flag, string key)
    {
        bool NewlyLacksLimit(ServiceSpec next, ServiceSpec? old) => limit(next) == 0 && (old is null || limit(old) > 0);
        foreach (var container in spec.Template.PodContainers())
            if (NewlyLacksLimit(spec.ViewOf(container),
                baseline?.Template.PodContainer(container.Name) is { } stored ? baseline.ViewOf(stored) : null))
                throw ApiException.Forbidden(
                    $"namespace {ns} has a {resource} quota, so container {container.Name} of service "
                    + $"{spec.Name} needs a {resource} limit",
                    ErrorCodes.QuotaExceeded);
        if (NewlyLacksLimit(spec, baseline))
            throw ApiException.Forbidden(
                $"namespace {ns} has a {resource} quota, so service {spec.Name} needs a {resource} "
                + $"limit: set {flag}, or deploy.resources.limits.{key} in a Compose file",
                ErrorCodes.QuotaExceeded);
    }

    /// <summary>Scheduled runs bypass admission, so the quota counts only one run even if several overlap.</summary>
    private static bool AllowsOverlap(ServiceSpec spec) =>
        ServiceOptions.Schedule.Of(spec).Length > 0 && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Allow;

    private static void RequireWithin(ClusterNamespace ns, QuotaUsage used, QuotaUsage added)
    {
        string[] exceeded =
        [
            .. Excess("CPUs", ns.Quota.NanoCpus, used.NanoCpus, added.NanoCpus, Nano),
            .. Excess("MiB of memory", ns.Quota.MemoryBytes, used.MemoryBytes, added.MemoryBytes, Mebibyte),
            .. Excess("tasks", ns.Quota.Tasks, used.Tasks, added.Tasks, 1),
            .. Excess("published ports", ns.Quota.Ports, used.Ports, added.Ports, 1),
        ];
        if (exceeded.Length > 0)
            throw ApiException.Forbidden(
                $"the quota of namespace {ns.Name} would be exceeded: {string.Join("; ", exceeded)}",
                ErrorCodes.QuotaExceeded);
    }

    private static string[] Excess(string resource, long? limit, decimal used, decimal added, decimal unit) =>
        added > 0 && used + added > limit
            ? [string.Create(CultureInfo.InvariantCulture,
                $"{used / unit:0.###} of {limit / unit:0.###} {resource} in use, {added / unit:0.###} more requested")]
            : [];
}
