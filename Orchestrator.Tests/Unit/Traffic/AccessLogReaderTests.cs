using System.Text;
using Orchestrator.NodeAgent.Traffic;

namespace Orchestrator.Tests.Unit.Traffic;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class AccessLogReaderTests
{
    private readonly string _directory = Directory.CreateTempSubdirectory("access-").FullName;

    [TearDown]
    public void Remove() => Directory.Delete(_directory, recursive: true);

    [TestCase(null, "1 2 3 4 5 6")]
    [TestCase(100, "1 2 3 4 5 6")]
    [TestCase(3, "4 5 6")]
    [TestCase(0, "")]
    public async Task The_tail_spans_rotated_files(int? tail, string expected)
    {
        Append(Line(1), Line(2));
        Rotate();
        Append(Line(3), Line(4));
        Rotate();
        Append(Line(5), Line(6));
        Assert.That(await ReadAsync(new() { Tail = tail }), Is.EqualTo(expected));
    }

    [Test]
    public async Task Filters_apply_before_the_tail()
    {
        Append(Line(1, 503), Line(2, 404), Line(3, 500), Line(4, 500, "shop"), Line(5));
        Assert.That(await ReadAsync(new() { Statuses = [5], Tail = 1 }), Is.EqualTo("3"));
        Assert.That(await ReadAsync(new() { Statuses = [404, 503] }), Is.EqualTo("1 2"));
        Assert.That(await ReadAsync(new() { Namespace = "shop" }), Is.EqualTo("4"));
        Assert.That(await ReadAsync(new() { Since = DateTimeOffset.UnixEpoch.AddSeconds(3) }), Is.EqualTo("3 5"));
        Assert.That(await ReadAsync(new() { ServiceId = "another" }), Is.Empty);
    }

    [Test]
    public async Task Damaged_oversized_and_unfinished_lines_are_skipped()
    {
        Append(Line(1), "{\"Time\":\n", "[]\n", "\0\0\0\n", new string('x', 600_000) + "\n", Line(2), Line(3)[..^5]);
        Assert.That(await ReadAsync(new()), Is.EqualTo("1 2"));
    }

    [Test]
    public async Task Following_loses_and_repeats_nothing_across_rotations()
    {
        await using var batches = Read(new() { Follow = true }).GetAsyncEnumerator();
        Assert.That(await NextAsync(batches), Is.EqualTo("caught up"), "there is no file yet");
        Append(Line(1), Line(2)[..20]);
        Assert.That(await NextAsync(batches), Is.EqualTo("1"));
        Append(Line(2)[20..]);
        Rotate();
        Append(Line(3));
        Rotate();
        Append(Line(4));
        foreach (var expected in "234")
            Assert.That(await NextAsync(batches), Is.EqualTo($"{expected}"));
        for (var second = 5; second <= 8; second++)
        {
            Rotate();
            Append(Line(second));
        }
        Assert.That(await NextAsync(batches), Is.EqualTo("its log was rotated faster than it was read"));
        foreach (var expected in "678")
            Assert.That(await NextAsync(batches), Is.EqualTo($"{expected}"));
    }

    [Test]
    public async Task A_symbolic_link_is_not_followed()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory, "other"), Line(1));
        File.CreateSymbolicLink(PathOf(0), Path.Combine(_directory, "other"));
        Assert.That(await ReadAsync(new()), Is.Empty);
    }

    [Test]
    public void Mutated_lines_are_parsed_or_skipped()
    {
        var (random, parsed) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            var line = Encoding.UTF8.GetBytes(Line(1));
            line[random.Next(line.Length)] = (byte)random.Next(256);
            parsed += AccessLogFile.Parse(line) is null ? 0 : 1;
        }
        Assert.That(parsed, Is.InRange(1, 2999));
    }

    private static string Line(int second, int status = 200, string space = "") =>
        $$"""{"Time":"{{DateTime.UnixEpoch.AddSeconds(second):O}}","ServiceId":"id","Service":"web","Namespace":"{{space}}","Path":"/","Status":{{status}},"DurationMs":1.5}""" + "\n";

    private static async Task<string> NextAsync(IAsyncEnumerator<AccessLogBatch> batches)
    {
        Assert.That(await batches.MoveNextAsync().AsTask().WaitAsync(Tests.Support.Builders.Eventually.Patience), Is.True);
        return batches.Current.IsCaughtUp ? "caught up" : batches.Current.Gap + Seconds(batches.Current.Entries);
    }

    private static string Seconds(IEnumerable<AccessLogEntry> entries) =>
        string.Join(' ', entries.Select(entry => entry.Time.ToUnixTimeSeconds()));

    private IAsyncEnumerable<AccessLogBatch> Read(AccessLogStreamRequest request) =>
        new AccessLogReader(_directory, TimeProvider.System).ReadAsync(request, CancellationToken.None);

    private async Task<string> ReadAsync(AccessLogStreamRequest request) =>
        Seconds((await Read(request).ToListAsync()).SelectMany(batch => batch.Entries));

    private string PathOf(int generation) => Path.Combine(_directory, AccessLogFiles.Names[generation]);

    private void Append(params string[] lines)
    {
        using var file = new FileStream(PathOf(0), FileMode.Append, FileAccess.Write, FileShare.ReadWrite);
        file.Write(Encoding.UTF8.GetBytes(string.Concat(lines)));
    }

    private void Rotate()
    {
        for (var older = AccessLogFiles.Names.Length - 1; older > 0; older--)
            if (File.Exists(PathOf(older - 1)))
                File.Move(PathOf(older - 1), PathOf(older), overwrite: true);
    }
}
