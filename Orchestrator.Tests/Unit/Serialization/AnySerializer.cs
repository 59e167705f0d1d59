using System.Buffers;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>A <see cref="RecordSerializer"/> for test records and for types that occur only inside records.</summary>
internal static class AnySerializer
{
    private static readonly object[] Formatters =
    [
        new BasicFormatter<bool>(),
        new BasicFormatter<sbyte>(),
        new BasicFormatter<short>(),
        new BasicFormatter<int>(),
        new BasicFormatter<long>(),
        new BasicFormatter<byte>(),
        new BasicFormatter<ushort>(),
        new BasicFormatter<uint>(),
        new BasicFormatter<ulong>(),
        new BasicFormatter<double>(),
        new BasicFormatter<TimeSpan>(),
        new MomentFormatter(),
        new TextFormatter(),
        new BytesFormatter(),
        new StringIdFormatter<TaskId>(),
        new EnumFormatter<DayOfWeek, int>(),
        new EnumFormatter<TaskState, int>(),
        new NullableFormatter<bool, BasicFormatter<bool>>(),
        new NullableFormatter<int, BasicFormatter<int>>(),
        new NullableFormatter<DateTimeOffset, MomentFormatter>(),
        new NullableFormatter<DayOfWeek, EnumFormatter<DayOfWeek, int>>(),
        new StringMapFormatter<string, TextFormatter>(),
        new ImmutableArrayFormatter<bool, BasicFormatter<bool>>(),
        new ImmutableArrayFormatter<int, BasicFormatter<int>>(),
        new ImmutableArrayFormatter<int?, NullableFormatter<int, BasicFormatter<int>>>(),
        new ImmutableArrayFormatter<long, BasicFormatter<long>>(),
        new ImmutableArrayFormatter<ulong, BasicFormatter<ulong>>(),
        new ImmutableArrayFormatter<string, TextFormatter>(),
        new ImmutableArrayFormatter<DateTimeOffset, MomentFormatter>(),
        new ImmutableArrayFormatter<ReadOnlyMemory<byte>, BytesFormatter>(),
        new ImmutableArrayFormatter<ImmutableArray<int>, ImmutableArrayFormatter<int, BasicFormatter<int>>>(),
        new ImmutableArrayFormatter<SlotTests.Point, SlotTests_PointFormatter>(),
        new ImmutableArrayFormatter<TaskStatus, TaskStatusFormatter>(),
        new ImmutableArrayFormatter<ResourceLimits, ResourceLimitsFormatter>(),
        new ImmutableArrayFormatter<IStoreObject, IStoreObjectFormatter>(),
    ];

    public static void Serialize<T>(IBufferWriter<byte> output, T value) =>
        RecordSerializer.Serialize(output, value, Known<T>.Formatter);

    public static byte[] Serialize<T>(T value)
    {
        var output = new ArrayBufferWriter<byte>();
        Serialize(output, value);
        return output.WrittenSpan.ToArray();
    }

    public static T Deserialize<T>(ReadOnlyMemory<byte> bytes) =>
        RecordSerializer.Deserialize(bytes, Known<T>.Formatter);

    private static class Known<T>
    {
        public static readonly IFormatter<T> Formatter =
            Formatters.OfType<IFormatter<T>>().SingleOrDefault() ?? RecordResolver.GetFormatter<T>()!;
    }
}
