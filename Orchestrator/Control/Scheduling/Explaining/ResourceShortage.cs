using System.Globalization;

namespace Orchestrator.Control.Scheduling.Explaining;

/// <summary>Describes each resource that a node lacks for a group.</summary>
internal static class ResourceShortage
{
    public static RefusalDetail Of(SchedulingRequest request, Candidate candidate)
    {
        Dimension[] lacking = [.. Dimensions(request, candidate)
            .Where(each => !NodeFilters.Fits(each.Asked, each.Used, each.Capacity))];
        return new(string.Join("; ", lacking.Select(Describe)), Remedy(lacking));
    }

    private static string Remedy(Dimension[] lacking)
    {
        Dimension[] beyond = [.. lacking.Where(each => each.Asked > each.Capacity)];
        if (beyond.Length > 0)
            return $"reserve no more than the node's capacity: {Joined(beyond, each => each.Capacity)}";
        var advice = $"free up {Joined(lacking, each => each.Asked - each.Free)} on the node";
        return lacking.Any(each => each.Free == 0)
            ? advice
            : $"{advice}, or reserve at most {Joined(lacking, each => each.Free)}";
    }

    private static IEnumerable<Dimension> Dimensions(SchedulingRequest request, Candidate candidate)
    {
        var (capacity, usage) = (candidate.Capacity, candidate.Usage);
        yield return new("CPU", Amounts.OfCpus, request.NanoCpus, usage.NanoCpus, capacity.NanoCpus);
        yield return new("memory", Amounts.OfBytes, request.MemoryBytes, usage.MemoryBytes, capacity.MemoryBytes);
        foreach (var wanted in request.Generic)
        {
            var total = Grants.TotalOf(wanted.Kind, capacity);
            var free = Grants.FreeOf(wanted.Kind, capacity, usage);
            yield return new(wanted.Kind, Count, wanted.Count, total - free, total);
        }
    }

    private static string Describe(Dimension lacking) =>
        $"requires {lacking.Name} {lacking.Text(lacking.Asked)}, free {lacking.Text(lacking.Free)} of "
        + lacking.Text(lacking.Capacity);

    private static string Joined(Dimension[] dimensions, Func<Dimension, long> amount) =>
        string.Join(", ", dimensions.Select(each => $"{each.Name} {each.Text(amount(each))}"));

    private static string Count(long amount) => amount.ToString(CultureInfo.InvariantCulture);

    /// <param name="Text">formats an amount</param>
    private readonly record struct Dimension(
        string Name, Func<long, string> Text, long Asked, long Used, long Capacity)
    {
        /// <summary>0 if the reservations exceed the node's current capacity.</summary>
        public long Free => Math.Max(0, Capacity - Used);
    }
}
