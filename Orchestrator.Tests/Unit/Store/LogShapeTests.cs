using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Upgrades;
using Orchestrator.Raft;
using Orchestrator.Tests.Unit.Rules;
using Orchestrator.Tests.Unit.Serialization;

namespace Orchestrator.Tests.Unit.Store;

/// <summary>
/// Log and snapshot records change only with the format number, so another version reads them correctly or stops.
/// <c>REWRITE=1</c> regenerates the recorded shape, but only for a format that no release has written.
/// </summary>
public sealed class LogShapeTests
{
    private static readonly string Recorded = Path.Combine(
        SourceTree.RootDirectory, "Orchestrator.Tests", "Testdata", "Serialization", "log-shape.txt");

    private static readonly string Formats =
        $"transaction {Transaction.CurrentFormat}, snapshot {SerializedState.CurrentFormat}";

    private static bool IsUnreleased => Transaction.CurrentFormat > UpgradeGate.OldestWritableFormat;

    [Test]
    public void The_records_of_a_format_never_change()
    {
        var shape = $"{Formats}\n{ShapeOf(typeof(Transaction), typeof(SerializedState), typeof(SerializedSessions))}";
        var recorded = File.Exists(Recorded) ? File.ReadAllText(Recorded) : "";
        if (Environment.GetEnvironmentVariable("REWRITE") == "1" && IsUnreleased)
            File.WriteAllText(Recorded, recorded = shape);
        Assert.That(recorded, Is.EqualTo(shape), "a record of the log has changed: raise Formats.Current, "
            + "see that the lower ones are still read, then run this test with REWRITE=1");
    }

    private static string ShapeOf(params Type[] roots)
    {
        var types = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var root in roots)
            Add(root, types);
        return string.Concat(types.Values);
    }

    private static void Add(Type named, SortedDictionary<string, string> types)
    {
        var type = Nullable.GetUnderlyingType(named) ?? Keyed.ItemOf(named) ?? named;
        if (!ProductAssemblies.All.Contains(type.Assembly) || Keyed.IsStringId(type) || types.ContainsKey(type.Name))
            return;
        types[type.Name] = "";
        var text = new StringBuilder($"{type.Name}\n");
        foreach (var tag in Keyed.TagsOf(type))
        {
            text.Append($"  case {tag.Tag} {tag.CaseType!.Name}\n");
            Add(tag.CaseType, types);
        }
        if (type.IsEnum)
            foreach (var name in Enum.GetNames(type))
                text.Append($"  {name} = {Enum.Parse(type, name):d}\n");
        foreach (var member in Keyed.MembersOf(type))
        {
            text.Append($"  {Keyed.KeyOf(member)} {member.Name} {NameOf(member.PropertyType)}\n");
            Add(member.PropertyType, types);
        }
        types[type.Name] = text.ToString();
    }

    private static string NameOf(Type type) => type.IsConstructedGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>"
        : type.Name;
}
