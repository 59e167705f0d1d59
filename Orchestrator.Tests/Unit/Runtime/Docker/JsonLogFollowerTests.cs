using System.Globalization;
using System.Text;
using Docker.DotNet.Models;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Real files, which the tests write and rotate as the engine does.</summary>
[TestFixture]
public sealed class JsonLogFollowerTests
{
    private const string Gap = "System:lines may be missing: the log was rotated before it was read";
    private const int Files = 3;

    private static readonly DateTimeOffset Start = new(2027, 1, 4, 3, 0, 0, TimeSpan.Zero);

    private TemporaryDirectory _directory = null!;
    private FileChanges _changes = null!;
    private Signal _stopped = null!;
    private volatile bool _isRunning;

    private string Log => Path.Combine(_directory.Path, "c-json.log");

    [SetUp]
    public void Begin()
    {
        (_directory, _changes, _stopped) = (TemporaryDirectory.InMemory(), new(), new(TimeProvider.System));
        _isRunning = true;
        File.WriteAllText(Log, "");
    }

    [TearDown]
    public async Task EndAsync()
    {
        await _changes.DisposeAsync();
        _directory.Dispose();
    }

    [Test, CancelAfter(120_000)]
    public async Task Messages_become_lines_of_their_streams(CancellationToken ct)
    {
        await File.WriteAllTextAsync(Log, """
            {"log":"a \u003c\"é\" ","stream":"stdout","time":"2027-01-04T03:00:00Z"}
            {"log":"error\n","stream":"stderr","attrs":{"log":"label"},"time":"2027-01-04T03:00:00.5Z"}
            {"log":"b\n","stream":"stdout","time":"2027-01-04T03:00:01.123456789Z"}
            {"log":"torn{"log":"lost\n","stream":"stdout","time":"2027-01-04T03:00:02Z"}
            {"log":"last","stream":"stdout","time":"2027-01-04T03:00:03.123456789Z"}
            {"log":"still being writ
            """, ct);
        _isRunning = false;
        var lines = await Follow(ct).ToListAsync(ct);
        Assert.That(lines.Select(Text), Is.EqualTo(
            ["Stderr:error", "a <\"é\" b", "System:lines may be missing: the container's log file is damaged", "last"]));
        Assert.That(lines[^1].Timestamp, Is.EqualTo(Start.AddTicks(31_234_567)));
    }

    [Test, CancelAfter(120_000)]
    public async Task A_quiet_log_is_read_again_after_a_write_a_rotation_and_the_containers_end(CancellationToken ct)
    {
        await using var lines = Follow(ct).GetAsyncEnumerator(ct);
        for (var number = 0; number < 2 * Files; number++)
        {
            var next = lines.MoveNextAsync();
            if (number % 2 == 1)
                Rotate();
            Write(number);
            Assert.That(await next);
            Assert.That(Text(lines.Current), Is.EqualTo($"{number}"));
        }
        var end = lines.MoveNextAsync();
        _isRunning = false;
        _stopped.Set();
        Assert.That(await end, Is.False);
    }

    [Test, CancelAfter(120_000)]
    public async Task A_watch_completes_at_the_next_write(CancellationToken ct)
    {
        using var file = File.OpenHandle(Log, share: FileShare.ReadWrite);
        var written = _changes.Next(file)!;
        Assert.That(written.IsCompleted, Is.False);
        Write(0);
        await written.WaitAsync(ct);
        Assert.That(_changes.Next(file)!.IsCompleted, Is.False);
    }

    [TestCase(2, "0 1 2 3")]
    [TestCase(4, $"0 1 {Gap} 3 4 5")]
    [CancelAfter(120_000)]
    public async Task Files_that_are_deleted_unread_are_a_gap(int rotations, string expected, CancellationToken ct)
    {
        Write(0);
        List<string> seen = [];
        await foreach (var line in Follow(ct))
        {
            seen.Add(Text(line));
            if (seen.Count > 1)
                continue;
            Write(1);
            for (var number = 2; number < rotations + 2; number++)
            {
                Rotate();
                Write(number);
            }
            _isRunning = false;
            _stopped.Set();
        }
        Assert.That(string.Join(' ', seen), Is.EqualTo(expected));
    }

    [TestCase(1, "0 1")]
    [TestCase(3, $"{Gap} 1 2 3")]
    [CancelAfter(120_000)]
    public async Task A_rotation_before_the_first_read_is_a_gap(int rotations, string expected, CancellationToken ct)
    {
        Write(0);
        for (var number = 1; number <= rotations; number++)
        {
            Rotate();
            Write(number);
        }
        _isRunning = false;
        Assert.That(string.Join(' ', await Follow(ct).Select(Text).ToListAsync(ct)), Is.EqualTo(expected));
    }

    [Test, CancelAfter(120_000)]
    public async Task A_start_time_is_found_in_any_file([Values(0, 1, 9_999, 10_000, 17_000, 29_999)] int first, CancellationToken ct)
    {
        for (var file = 0; file < Files; file++)
        {
            if (file > 0)
                Rotate();
            Write(file * 10_000, count: 10_000);
        }
        _isRunning = false;
        Assert.That(
            await Follow(ct, Start.AddSeconds(first)).Select(Text).ToListAsync(ct),
            Is.EqualTo(Enumerable.Range(first, 30_000 - first).Select(number => $"{number}")));
    }

    [Test, CancelAfter(120_000)]
    public async Task Damaged_bytes_never_hide_the_next_intact_line([Range(1, 20)] int seed, CancellationToken ct)
    {
        Write(0, count: 20);
        var (random, bytes) = (new Random(seed), await File.ReadAllBytesAsync(Log, ct));
        for (var change = 0; change < 30; change++)
            bytes[random.Next(bytes.Length - 1)] = (byte)random.Next(256);
        await File.WriteAllBytesAsync(Log, bytes, ct);
        Write(1234);
        _isRunning = false;
        Assert.That(await Follow(ct).Select(Text).ToListAsync(ct), Has.Some.EndsWith("1234"));
    }

    [TestCase("json-file", "", 1)]
    [TestCase("json-file", "max-size=10m max-file=3", 3)]
    [TestCase("json-file", "max-size=10m", null)]
    [TestCase("json-file", "max-size=10m max-file=3 compress=true", null)]
    [TestCase("local", "", null)]
    public void Only_files_that_a_rotation_keeps_are_read(string driver, string options, int? count)
    {
        var config = options.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(pair => pair.Split('='))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        var details = new ContainerInspectResponse
        {
            LogPath = Log, HostConfig = new() { LogConfig = new() { Type = driver, Config = config } },
        };
        Assert.That(JsonLogFiles.Of(details)?.Count, Is.EqualTo(count));
    }

    private static string Text(LogLine line) =>
        (line.Stream == LogStream.Stdout ? "" : $"{line.Stream}:") + Encoding.UTF8.GetString(line.Text.Span).TrimEnd('\n');

    private IAsyncEnumerable<LogLine> Follow(CancellationToken ct, DateTimeOffset? since = null)
    {
        var container = new ContainerObservation("c", new("t"), _isRunning ? ContainerState.Running : ContainerState.Exited);
        var follower = new JsonLogFollower(new(Log, Files), _changes, _ => Task.FromResult(_isRunning), TimeProvider.System);
        return LineAssembler.JoinAsync(container.TaskId, follower.ReadAsync(container, since, _stopped, ct));
    }

    private void Write(int first, int count = 1) => File.AppendAllLines(Log, Enumerable.Range(first, count).Select(number =>
        $$"""{"log":"{{number}}\n","stream":"stdout","time":"{{Start.AddSeconds(number).ToString("s", CultureInfo.InvariantCulture)}}Z"}"""));

    private void Rotate()
    {
        for (var number = Files - 1; number > 0; number--)
            if ((number == 1 ? Log : $"{Log}.{number - 1}") is var older && File.Exists(older))
                File.Move(older, $"{Log}.{number}", overwrite: true);
        File.WriteAllText(Log, "");
    }
}
