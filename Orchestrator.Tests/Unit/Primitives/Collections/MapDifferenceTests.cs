using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Tests.Unit.Primitives.Collections;

public sealed class MapDifferenceTests
{
    [Test]
    public void The_difference_has_exactly_the_changed_keys([Seeds(30)] int seed)
    {
        var random = new Random(seed);
        var before = Changed(SortedMap<object>.Empty, random, random.Next(2000));
        var after = Changed(before, random, random.Next(seed * 3));
        var expected = before.Keys.Union(after.Keys)
            .Where(key => before.GetValueOrDefault(key) != after.GetValueOrDefault(key))
            .Order(StringComparer.Ordinal);
        var found = MapDifference.Between(before, after).ToArray();
        Assert.That(found.Select(change => change.Key), Is.EqualTo(expected));
        Assert.That(found, Is.All.Matches<MapChange<object>>(change =>
            change.Before == before.GetValueOrDefault(change.Key) && change.After == after.GetValueOrDefault(change.Key)));
    }

    private static SortedMap<object> Changed(SortedMap<object> map, Random random, int changes)
    {
        var next = map.ToBuilder();
        for (var i = 0; i < changes; i++)
        {
            var key = $"key {random.Next(3000)}";
            if (random.Next(3) == 0)
                next.Remove(key);
            else
                next[key] = new object();
        }
        return next.ToImmutable();
    }
}
