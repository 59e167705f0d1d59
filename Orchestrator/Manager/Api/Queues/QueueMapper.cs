using System.Globalization;
using Orchestrator.Control.Queues;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Queues;

/// <summary>Converts and validates a queue: a namespace's weight and guaranteed share of the cluster. Pure.</summary>
internal static class QueueMapper
{
    private const int MaxGuarantees = 16;

    /// <returns>null if no setting is left</returns>
    public static QueueSettings? Apply(QueueSettings? stored, QueueSettingsDto request)
    {
        stored ??= new();
        var guarantees = stored.Guarantees.ToDictionary(item => item.Resource, StringComparer.Ordinal);
        foreach (var (resource, requested) in request.Guarantees ?? ImmutableDictionary<string, GuaranteeDto>.Empty)
            if (FromDto(resource, requested) is { } guarantee)
                guarantees[resource] = guarantee;
            else
                guarantees.Remove(resource);
        if (guarantees.Count > MaxGuarantees)
            throw ApiException.Bad($"Queue.Guarantees: a queue has at most {MaxGuarantees} guarantees");
        var settings = new QueueSettings
        {
            Weight = request.Weight switch
            {
                null => stored.Weight,
                -1 => null,
                >= 1 and <= QueueSettings.MaxWeight => request.Weight,
                _ => throw ApiException.Bad(
                    $"Queue.Weight must be from 1 to {QueueSettings.MaxWeight}, or -1 to remove it"),
            },
            Guarantees = [.. guarantees.Values.OrderBy(item => item.Resource, StringComparer.Ordinal)],
            Reclaim = request.Reclaim is { } name ? PolicyOf(name) : stored.Reclaim,
            IsProtected = !request.Reclaimable ?? stored.IsProtected,
        };
        if (settings.Reclaim == ReclaimPolicy.Guarantee && !settings.Guarantees.Any(item => item.Amount > 0))
            throw ApiException.Bad("Queue.Reclaim: \"guarantee\" has no effect without a guarantee: set one, or use "
                + "\"fair-share\" or \"never\"");
        return settings.Describe().Any() ? settings : null;
    }

    /// <summary>A guarantee that is not raised is accepted even if the cluster has shrunk since it was given.</summary>
    /// <exception cref="ApiException">the guarantees of all queues would exceed the cluster</exception>
    public static void RequireCapacity(StateSnapshot state, ClusterNamespace row)
    {
        var rows = state.All(StoredKinds.Namespaces);
        var capacity = QueueShares.CapacityOf(state);
        foreach (var guarantee in row.Queue?.Guarantees ?? [])
        {
            var (resource, total) = (guarantee.Resource, capacity.GetValueOrDefault(guarantee.Resource));
            var former = GuaranteeOf(rows.GetValueOrDefault(row.Name), resource);
            if (former?.IsRelative == guarantee.IsRelative && former.Amount >= guarantee.Amount)
                continue;
            if (total == 0)
                throw ApiException.Conflict($"Queue.Guarantees: no available node has the resource \"{resource}\"");
            var others = rows.Values.Where(other => other.Name != row.Name)
                .Select(other => GuaranteeOf(other, resource)).OfType<ResourceGuarantee>()
                .Aggregate(Int128.Zero, (sum, other) => sum + Scaled(other, total));
            if (others + Scaled(guarantee, total) > (Int128)total * ResourceGuarantee.FullShare)
                throw ApiException.Conflict($"the guarantees of {resource} would exceed the cluster's capacity: "
                    + $"{Percent(Scaled(guarantee, total), total)} requested, and {Percent(others, total)} guaranteed "
                    + "to other queues");
        }

        // In ten-thousandths of a unit, so that percentages add up exactly.
        static Int128 Scaled(ResourceGuarantee guarantee, long total) =>
            (Int128)guarantee.Amount * (guarantee.IsRelative ? total : ResourceGuarantee.FullShare);

        static string Percent(Int128 scaled, long total) =>
            string.Create(CultureInfo.InvariantCulture, $"{(double)scaled / total / 100:0.##}%");
    }

    public static QueueSettingsDto ToDto(QueueSettings settings) => new()
    {
        Weight = settings.Weight,
        Guarantees = settings.Guarantees.ToDictionary(
            item => item.Resource,
            item => item.IsRelative ? new GuaranteeDto { Percent = item.Percent } : new() { Amount = item.Amount },
            StringComparer.Ordinal),
        Reclaim = settings.Reclaim.Name(),
        Reclaimable = !settings.IsProtected,
    };

    public static QueueDto ToDto(QueueReport queue, bool isEnabled) => new()
    {
        Name = queue.Name,
        Enabled = isEnabled,
        Settings = ToDto(queue.Settings),
        Resources =
        [
            .. queue.Resources.Select(item => new QueueResourceDto
            {
                Name = item.Name, Capacity = item.Capacity, Guaranteed = item.Guaranteed, Allocated = item.Allocated,
                Borrowed = item.Borrowed,
            }),
        ],
        DominantShare = queue.DominantShare,
        FairShare = queue.FairShare,
        WaitingTasks = queue.WaitingTasks,
        WaitingSince = queue.WaitingSince,
    };

    private static ResourceGuarantee? GuaranteeOf(ClusterNamespace? row, string resource) =>
        row?.Queue?.Guarantees.FirstOrDefault(item => item.Resource == resource);

    private static ResourceGuarantee? FromDto(string resource, GuaranteeDto? requested) => requested switch
    {
        { Amount: -1, Percent: null } => null,
        { Amount: long amount and >= 0, Percent: null } => new() { Resource = resource, Amount = amount },
        { Amount: null, Percent: double percent and >= 0 and <= 100 } when Math.Round(percent, 2) == percent =>
            new() { Resource = resource, Amount = (long)Math.Round(percent * 100), IsRelative = true },
        _ => throw ApiException.Bad($"Queue.Guarantees.{resource} needs either an Amount that is not negative (-1 "
            + "removes the guarantee), or a Percent from 0 to 100 with at most two decimals"),
    };

    private static ReclaimPolicy PolicyOf(string name) => ApiEnums.Find<ReclaimPolicy>(name, policy => policy.Name())
        ?? throw ApiException.Bad("Queue.Reclaim must be \"never\", \"guarantee\" or \"fair-share\"");
}
