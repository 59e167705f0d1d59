using System.Globalization;
using Orchestrator.Contracts;
using Orchestrator.Control.Quotas;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Quotas;

/// <summary>Binds a transaction to its namespace's row, and checks it against the quota. Pure.</summary>
internal static class QuotaAdmission
{
    private const decimal Nano = 1_000_000_000;
    private const decimal Mebibyte = 1024 * 1024;

    public static bool Applies(StateSnapshot state, string space) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(space) is { Quota.IsUnlimited: false };

    /// <summary>A change that uses no more than before is admitted even while the namespace is over its quota.
    /// </summary>
    /// <exception cref="ApiException">the changes would exceed the quota, or the namespace is gone</exception>
    public static ImmutableArray<Change> Admit(StateSnapshot state, string space, ImmutableArray<Change> changes)
    {
        if (!changes.Any(change => change.Value is INamespaced))
            return changes;
        if (!state.All(StoredKinds.Namespaces).TryGetValue(space, out var row))
            return space == Namespaces.Default
                ? changes
                : throw ApiException.Conflict($"namespace {space} was removed");
        if (row.Quota.IsUnlimited)
            return changes.Insert(0, Change.Require(row));
        QuotaUsage added = default;
        foreach (var next in changes.Select(change => change.Value).OfType<Service>())
        {
            var old = state.Service(next.Id);
            var growth = QuotaUsage.Of(state, next) - (old is null ? default : QuotaUsage.Of(state, old));
            if (row.Quota.NanoCpus is not null)
                RequireLimit(QuotaUsage.CpuLimit, "CPU", "--limit-cpu", "cpus");
            if (row.Quota.MemoryBytes is not null)
                RequireLimit(QuotaUsage.MemoryLimit, "memory", "--limit-memory", "memory");
            if (Overlaps(next.Spec) && (old is null || !Overlaps(old.Spec) || growth.Tasks > 0))
                throw ApiException.Forbidden(
                    $"namespace {space} has a quota, so the runs of {next.Spec.Name} must not overlap: set "
                    + $"--concurrency, or the label {ServiceOptions.ScheduleOverlap.Label}, to forbid or replace",
                    ErrorCodes.QuotaExceeded);
            added += growth;

            void RequireLimit(Func<ServiceSpec, long> limit, string resource, string flag, string key)
            {
                var isNew = old is null || growth.Tasks > 0;
                foreach (var member in next.Spec.Template.PodContainers())
                    if (limit(next.Spec.ViewOf(member)) == 0 && (isNew
                        || old!.Spec.Template.PodContainer(member.Name) is not { } before
                        || limit(old.Spec.ViewOf(before)) > 0))
                        throw ApiException.Forbidden(
                            $"namespace {space} has a {resource} quota, so container {member.Name} of service "
                            + $"{next.Spec.Name} needs a {resource} limit",
                            ErrorCodes.QuotaExceeded);
                if (limit(next.Spec) == 0 && (isNew || limit(old!.Spec) > 0))
                    throw ApiException.Forbidden(
                        $"namespace {space} has a {resource} quota, so service {next.Spec.Name} needs a {resource} "
                        + $"limit: set {flag}, or deploy.resources.limits.{key} in a Compose file",
                        ErrorCodes.QuotaExceeded);
            }
        }
        RequireWithin(row, QuotaUsage.Of(state, space), added);
        // Last, because an earlier change may require the row's present version.
        return changes.Add(Change.Update(row));
    }

    /// <summary>Only one run is charged, because the leader starts runs without the API.</summary>
    private static bool Overlaps(ServiceSpec spec) =>
        ServiceOptions.Schedule.Of(spec).Length > 0 && ServiceOptions.ScheduleOverlap.Of(spec) == JobOverlap.Allow;

    private static void RequireWithin(ClusterNamespace space, QuotaUsage used, QuotaUsage added)
    {
        var quota = space.Quota;
        string[] exceeded =
        [
            .. Excess("CPUs", quota.NanoCpus, used.NanoCpus, added.NanoCpus, Nano),
            .. Excess("MiB of memory", quota.MemoryBytes, used.MemoryBytes, added.MemoryBytes, Mebibyte),
            .. Excess("tasks", quota.Tasks, used.Tasks, added.Tasks, 1),
            .. Excess("published ports", quota.Ports, used.Ports, added.Ports, 1),
        ];
        if (exceeded.Length > 0)
            throw ApiException.Forbidden(
                $"the quota of namespace {space.Name} would be exceeded: {string.Join("; ", exceeded)}",
                ErrorCodes.QuotaExceeded);
    }

    private static string[] Excess(string resource, long? limit, decimal used, decimal added, decimal unit) =>
        added > 0 && used + added > limit
            ? [string.Create(CultureInfo.InvariantCulture,
                $"{used / unit:0.###} of {limit / unit:0.###} {resource} in use, {added / unit:0.###} more requested")]
            : [];
}
