using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Scheduling;

public sealed class VictimSearchTests
{
    /// <summary>Compares with an exhaustive search for the first of the smallest sufficient subsets.</summary>
    [Test]
    public void The_smallest_victim_set_is_chosen_and_ties_go_by_order([Seeds(300)] int seed)
    {
        var random = new Random(seed);
        PlacedTask[] occupants = [.. Enumerable.Range(0, random.Next(1, 9)).Select(at => Holding(at, random.Next(5), random.Next(5)))];
        var usage = occupants.Aggregate(NodeAllocation.None, (sum, occupant) => sum.With(occupant.Spec, null, +1));
        var (cpus, memory) = (random.NextInt64(usage.NanoCpus + 1), random.NextInt64(usage.MemoryBytes + 1));
        bool Fits(NodeAllocation left) => left.NanoCpus <= cpus && left.MemoryBytes <= memory;
        var fewest = Enumerable.Range(0, 1 << occupants.Length)
            .Select(set => occupants.Index().Where(one => (set >> one.Index & 1) == 1).ToArray())
            .Where(set => Fits(set.Aggregate(usage, (left, one) => one.Item.SubtractFrom(left))))
            .OrderBy(set => set.Length).ThenBy(set => string.Concat(set.Select(one => one.Index)), StringComparer.Ordinal)
            .First();
        var found = VictimSearch.Find(occupants, usage, Fits);
        if (fewest.Length == 0)
            Assert.That(Fits(usage), "nobody has to go, so nobody should have been asked");
        else
            Assert.That(found!.Value, Is.EqualTo(fewest.Select(one => one.Item)));
    }

    [Test]
    public void No_victims_are_chosen_if_evicting_all_is_not_enough() =>
        Assert.That(VictimSearch.Find([Holding(0, 1, 1)], NodeAllocation.None.With(Holding(0, 1, 1).Spec, null, +1), _ => false), Is.Null);

    /// <summary>Too many tasks for an exhaustive search. The result must still have no unnecessary victim.</summary>
    [Test]
    public void Among_hundreds_of_tasks_no_unnecessary_victim_is_chosen([Seeds(20)] int seed)
    {
        var random = new Random(seed);
        PlacedTask[] occupants = [.. Enumerable.Range(0, 300).Select(at => Holding(at, random.Next(1, 9), random.Next(1, 9)))];
        var usage = occupants.Aggregate(NodeAllocation.None, (sum, occupant) => sum.With(occupant.Spec, null, +1));
        var (cpus, memory) = (usage.NanoCpus * 9 / 10, usage.MemoryBytes * 9 / 10);
        bool Fits(NodeAllocation left) => left.NanoCpus <= cpus && left.MemoryBytes <= memory;
        var found = VictimSearch.Find(occupants, usage, Fits)!.Value;
        Assert.That(Fits(found.Aggregate(usage, (left, one) => one.SubtractFrom(left))));
        foreach (var spared in found)
            Assert.That(Fits(found.Remove(spared).Aggregate(usage, (left, one) => one.SubtractFrom(left))), Is.False);
    }

    private static PlacedTask Holding(int name, long cpus, long memory) => new(
        new ServiceTask { Id = new TaskId($"t{name}"), ServiceId = new ServiceId("s") },
        new ServiceSpec
        {
            Name = "s",
            Template = new TaskTemplate
            {
                Container = new ContainerSpec { Image = "app" },
                Resources = new ResourceRequirements { Reservations = new NodeResources { NanoCpus = cpus, MemoryBytes = memory } },
            },
        },
        PriorityLevel: 0);
}
