using Orchestrator.Tests.Support.Compatibility;

namespace Orchestrator.Tests.Unit.Compatibility;

public sealed class ComparisonTests
{
    [TestCase("""{"A": 1}""", """{"B": 2, "A": 1}""", "")]
    [TestCase("""{"A": {}}""", """{"A": {"B": 1}}""", "")]
    [TestCase("""{"A": null}""", """{"A": [1]}""", "")]
    [TestCase("""{"A": {}}""", """{"A": null}""", ".A")]
    [TestCase("""{"A": {"B": 1, "C": 2}}""", """{"A": {"C": 2}}""", ".A.B")]
    [TestCase("""{"A": 1}""", """{"A": "1"}""", ".A")]
    [TestCase("""{"A": [1]}""", """{"A": [1, 2]}""", ".A[]")]
    [TestCase("""[1, 2]""", """[2, 1]""", "[0] [1]")]
    [TestCase("""{"A": 1} {"A": 2}""", """{"A": 1} {"A": 2} {"A": 3}""", "documents")]
    [TestCase("""{"A": 1}""", "not JSON", ".A")]
    [TestCase("""{"Version": {"Index": 1}, "At": "2026-01-01T00:00:00Z"}""", """{"Version": {"Index": 9}, "At": "2027-02-02T01:01:01.5Z"}""", "")]
    [TestCase("""{"At": "2026-01-01T00:00:00Z"}""", """{"At": "2026-01-01 00:00:00 +0000 UTC"}""", ".At")]
    public void Only_added_JSON_fields_are_accepted(string old, string now, string fields) =>
        Assert.That(ChangedFields(StepKind.Json, old, now), Is.EqualTo(fields));

    [TestCase("""{"A": [{"B": 1}]}""", """{"A": [{"B": 2}, {"B": 3, "C": true}]}""", "")]
    [TestCase("""{"A": [{"B": 1}]}""", """{"A": [{"B": "1"}]}""", ".A[].B")]
    public void Fields_are_compared_by_name_and_type(string old, string now, string fields) =>
        Assert.That(ChangedFields(StepKind.Fields, old, now), Is.EqualTo(fields));

    [TestCase("NAME     USED BY   SIZE\nvolume   a b       1", "")]
    [TestCase("NAME     SIZE   USED BY\nvolume   1      a b", "columns")]
    [TestCase("NAME\nvolume", "columns")]
    [TestCase("NAME     USED BY\nvolume", "USED BY")]
    [TestCase("NAME     USED BY\nvolume   a b\nother    c", "rows")]
    [TestCase("", "output")]
    public void Only_appended_columns_are_accepted(string now, string fields) =>
        Assert.That(ChangedFields(StepKind.Table, "NAME       USED BY\nvolume     a b\n", now), Is.EqualTo(fields));

    [TestCase("web.1.k2v9x0c8a7m5q1w4e6r8t0y2z\n", "")]
    [TestCase("web.1.k2v9x0c8a7m5\n", "output")]
    [TestCase("host1/web.1.k2v9x0c8a7m5q1w4e6r8t0y2z\n", "output")]
    [TestCase("web.1.k2v9x0c8a7m5q1w4e6r8t0y2z\n\n", "output")]
    public void Text_may_differ_only_in_generated_values(string now, string fields) =>
        Assert.That(ChangedFields(StepKind.Text, "web.1.abcdefghijklmnopqrstuvwxy\n", now), Is.EqualTo(fields));

    [Test]
    public void Another_exit_code_is_the_only_difference_of_its_step() => Assert.That(
        Comparison.Compare(StepKind.Text, new StepResult(0, ["data"]), new StepResult(4, [])),
        Is.EqualTo(new[] { new Difference("exit", "0", "4") }));

    [TestCase("new", "local", "run a | b", "exit", true)]
    [TestCase("old", "local", "run a | b", "exit", false)]
    [TestCase("new", "remote", "run a | b", "exit", false)]
    [TestCase("new", "local", "run a", "exit", false)]
    [TestCase("new", "local", "run a | b", "output", false)]
    public void An_entry_allows_only_what_it_names(string client, string variant, string step, string field, bool allowed)
    {
        var entries = AllowedDifference.Parse("reason: It lost\n  data.\nnew | demo local | exit | run a | b\n");
        var finding = new Finding(client, "demo", variant, step, new Difference(field, "0", "1"));
        Assert.That(entries.Any(entry => entry.Allows(finding)), Is.EqualTo(allowed));
    }

    [Test]
    public void An_entry_needs_a_reason() => Assert.Throws<FormatException>(
        () => AllowedDifference.Parse("reason: It lost data.\nnew | demo | exit | run a\n\nnew | demo | exit | run b\n"));

    private static string ChangedFields(StepKind kind, string old, string now) => string.Join(' ', Comparison
        .Compare(kind, StepResult.From(kind, 0, old), StepResult.From(kind, 0, now)).Select(difference => difference.Field));
}
