using System.Buffers;
using System.Reflection;
using MessagePack;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>
/// <c>records.txt</c> holds bytes of earlier releases, as found in logs, in snapshots and on older nodes. Reading and
/// rewriting them must give the same bytes, except for slots added since. Only add lines; never change them.
/// </summary>
public sealed class ReleasedBytesTests
{
    private static IEnumerable<TestCaseData<Type, string>> Lines =>
        File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Testdata", "Serialization", "records.txt"))
            .Select(line => line.Split(' '))
            .Select((parts, at) => new TestCaseData<Type, string>(TypeOf(parts[0]), parts[1])
                { TestName = $"{parts[0]} of line {at + 1} is read and written as before" });

    [TestCaseSource(nameof(Lines))]
    public void A_record_of_an_earlier_version_is_read_and_written_as_before(Type type, string hex)
    {
        var bytes = Convert.FromHexString(hex);
        var again = (byte[])typeof(ReleasedBytesTests)
            .GetMethod(nameof(Again), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(type).Invoke(null, [bytes])!;
        var older = new MessagePackReader(bytes);
        var newer = new MessagePackReader(again);
        AssertKept(ref older, ref newer);
        Assert.That(older.End && newer.End);
    }

    private static byte[] Again<T>(byte[] bytes) => RecordSerializer.Serialize(RecordSerializer.Deserialize<T>(bytes));

    private static void AssertKept(ref MessagePackReader older, ref MessagePackReader newer)
    {
        if (older.NextMessagePackType != MessagePackType.Array)
        {
            Assert.That(newer.ReadRaw().ToArray(), Is.EqualTo(older.ReadRaw().ToArray()), $"at byte {older.BytesConsumed}");
            return;
        }
        var (before, now) = (older.ReadArrayHeader(), newer.ReadArrayHeader());
        Assert.That(now, Is.GreaterThanOrEqualTo(before), $"at byte {older.BytesConsumed}");
        for (var slot = 0; slot < now; slot++)
        {
            if (slot < before)
                AssertKept(ref older, ref newer);
            else
                newer.Skip();
        }
    }

    /// <summary>The file has the namespaces of the version that wrote it.</summary>
    private static Type TypeOf(string name) => Keyed.Records.Concat(Keyed.Unions)
        .Single(type => type.FullName!.EndsWith(name[name.LastIndexOf('.')..], StringComparison.Ordinal));
}
