using System.Globalization;

namespace Orchestrator.Control.Scheduling.Explaining;

internal static class ResourceShortage
{
    public static RejectionDetail Of(TaskGroupContext group, Candidate candidate)
    {
        Dimension[] lacking = [.. Dimensions(group.Request, candidate)
            .Where(item => !NodeFilters.HasRoomFor(item.Requested, item.Used, item.Capacity))];
        return new(string.Join("; ", lacking.Select(Describe)), Remedy(lacking));
    }

    private static string Remedy(Dimension[] lacking)
    {
        Dimension[] beyond = [.. lacking.Where(item => item.Requested > item.Capacity)];
        if (beyond.Length > 0)
            return $"reserve no more than the node's capacity: {Joined(beyond, item => item.Capacity)}";
        var advice = $"free up {Joined(lacking, item => item.Requested - item.Free)} on the node";
        return lacking.Any(item => item.Free == 0)
            ? advice
            : $"{advice}, or reserve at most {Joined(lacking, item => item.Free)}";
    }

    private static IEnumerable<Dimension> Dimensions(SchedulingRequest request, Candidate candidate)
    {
        var (capacity, allocated) = (candidate.Capacity, candidate.Allocated);
        yield return new("CPU", Amounts.OfCpus, request.NanoCpus, allocated.NanoCpus, capacity.NanoCpus);
        yield return new("memory", Amounts.OfBytes, request.MemoryBytes, allocated.MemoryBytes, capacity.MemoryBytes);
        foreach (var requested in request.Generic)
        {
            var total = NodeAllocator.TotalOf(requested.Kind, capacity);
            var free = NodeAllocator.FreeOf(requested.Kind, capacity, allocated);
            yield return new(requested.Kind, Count, requested.Count, total - free, total);
        }
    }

    private static string Describe(Dimension lacking) =>
        $"requires {lacking.Name} {lacking.Format(lacking.Requested)}, free {lacking.Format(lacking.Free)} of "
        + lacking.Format(lacking.Capacity);

    private static string Joined(Dimension[] dimensions, Func<Dimension, long> amount) =>
        string.Join(", ", dimensions.Select(item => $"{item.Name} {item.Format(amount(item))}"));

    private static string Count(long amount) => amount.ToString(CultureInfo.InvariantCulture);

    private readonly record struct Dimension(
        string Name, Func<long, string> Format, long Requested, long Used, long Capacity)
    {
        /// <summary>0 if the reservations exceed the node's current capacity.</summary>
        public long Free => Math.Max(0, Capacity - Used);
    }
}
