using System.Text;
using ForAll = FsCheck.NUnit.PropertyAttribute;

#pragma warning disable NUnit1027 // FsCheck supplies the arguments; the analyzer knows only NUnit's own attributes.

namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>Every value survives a serialization round trip.</summary>
public sealed class FormatterPropertyTests
{
    [ForAll(MaxTest = 1000, Replay = SeededProperties.Replay)]
    public void Integers(long a, ulong b, int c, uint d)
    {
        // FsCheck's numbers are small: the multiplications spread them over all sizes.
        AssertRoundTrips(a * 0x12345678ABCDEF);
        AssertRoundTrips(b * 0x12345678ABCDEF);
        AssertRoundTrips(c * 0x1234567);
        AssertRoundTrips(d * 0x1234567);
        AssertRoundTrips((short)(c * 0x123));
        AssertRoundTrips((ushort)(c * 0x123));
        AssertRoundTrips((sbyte)(c * 13));
        AssertRoundTrips((byte)(c * 13));
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Numbers_with_fractions_and_booleans(double number, bool flag)
    {
        AssertRoundTrips(number);
        AssertRoundTrips(flag);
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Strings(string? text)
    {
        // A lone surrogate cannot be encoded as UTF-8.
        var valid = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text ?? ""));
        AssertRoundTrips(valid);
        AssertRoundTrips(new TaskId(valid));
    }

    [ForAll(MaxTest = 1000, Replay = SeededProperties.Replay)]
    public void Moments_and_durations(DateTimeOffset moment, TimeSpan duration, ushort ticks)
    {
        var precise = moment.UtcTicks < DateTimeOffset.MaxValue.UtcTicks - ticks ? moment.AddTicks(ticks) : moment;
        AssertRoundTrips(precise);
        AssertRoundTrips(duration);
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Nullable_values(int? number, DateTimeOffset? moment, bool? flag)
    {
        AssertRoundTrips(number);
        AssertRoundTrips(moment);
        AssertRoundTrips(flag);
        AssertRoundTrips(number is { } n ? (DayOfWeek)(n % 7) : (DayOfWeek?)null);
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Enums_with_and_without_a_name(int number) => AssertRoundTrips((TaskState)number);

    [ForAll(Replay = SeededProperties.Replay)]
    public void Binary_data(byte[]? bytes)
    {
        var memory = AnySerializer.Deserialize<ReadOnlyMemory<byte>>(
            AnySerializer.Serialize<ReadOnlyMemory<byte>>(bytes));
        Assert.That(memory.ToArray(), Is.EqualTo(bytes ?? []));
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Arrays(int?[]? items) => AssertRoundTrips(ImmutableArray.Create(items ?? []));

    [ForAll(Replay = SeededProperties.Replay)]
    public void String_maps(Dictionary<int, int> items)
    {
        var map = items.ToImmutableSortedDictionary(i => $"k{i.Key}", i => $"{i.Value}", StringComparer.Ordinal);
        AssertRoundTrips(map);
        var otherOrder = map.WithComparers(StringComparer.OrdinalIgnoreCase);
        Assert.That(AnySerializer.Serialize(otherOrder), Is.EqualTo(AnySerializer.Serialize(map)));
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Records(long cpus, long memory, string? kind, long count)
    {
        var valid = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(kind ?? ""));
        var item = new GenericResource { Kind = valid, Count = count };
        AssertRoundTrips(item);
        var back = AnySerializer.Deserialize<NodeResources>(AnySerializer.Serialize(
            new NodeResources { NanoCpus = cpus, MemoryBytes = memory, Generic = [item, item] }));
        Assert.That((back.NanoCpus, back.MemoryBytes), Is.EqualTo((cpus, memory)));
        Assert.That(back.Generic, Is.EqualTo(new[] { item, item }));
    }

    [ForAll(Replay = SeededProperties.Replay)]
    public void Unions(ulong number)
    {
        AssertRoundTrips<ManagerMessage>(new StatusAck { Number = number });
        AssertRoundTrips<ManagerMessage>(new NodeRemoved());
        AssertRoundTrips<AgentMessage>(new AgentHeartbeat());
    }

    private static void AssertRoundTrips<T>(T value)
    {
        var bytes = AnySerializer.Serialize(value);
        var back = AnySerializer.Deserialize<T>(bytes);
        Assert.That(back, Is.EqualTo(value));
        Assert.That(AnySerializer.Serialize(back), Is.EqualTo(bytes));
    }
}
