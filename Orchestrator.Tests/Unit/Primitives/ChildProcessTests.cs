using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Tests.Unit.Primitives;

[CancelAfter(60_000)]
public sealed class ChildProcessTests
{
    private const string NamePipes = "echo $(readlink /proc/$$/fd/[012])";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);
    private static readonly string MoreThanAPipeHolds = new('ä', 200_000);

    [Test]
    public async Task Disposal_closes_the_pipes_of_a_finished_child(CancellationToken ct)
    {
        using var child = Shell(NamePipes);
        var pipes = (await child.CaptureAsync("", Limit, new FakeTimeProvider(), ct))!.Output;
        Assert.That(StillOpen(pipes), Has.Length.EqualTo(2));

        child.Dispose();

        Assert.That(StillOpen(pipes), Is.Empty);
    }

    [Test]
    public async Task Disposal_closes_the_pipes_of_a_running_child_during_a_read(CancellationToken ct)
    {
        using var child = Shell($"{NamePipes}; exec sleep 120");
        var (pid, pipes) = (child.Id, (await child.Output.ReadLineAsync(ct))!);
        Task reading = child.Errors.ReadToEndAsync(ct);
        Assert.That(StillOpen(pipes), Has.Length.EqualTo(3));

        child.Dispose();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(StillOpen(pipes), Is.Empty);
        Assert.That(LibC.kill(pid, LibC.SIGKILL), Is.Zero, "the child outlives the disposal");
    }

    [TestCase("tee /dev/stderr; exit 3", true)]
    [TestCase("exit 3", false)]
    public async Task A_large_input_never_blocks(string script, bool echoes, CancellationToken ct)
    {
        using var child = Shell(script);
        var expected = echoes ? MoreThanAPipeHolds : "";

        var result = await child.CaptureAsync(MoreThanAPipeHolds, Limit, new FakeTimeProvider(), ct);

        Assert.That(result, Is.EqualTo(new ProgramOutcome(3, expected, expected)));
    }

    [TestCase("timeout", System.Threading.Tasks.TaskStatus.RanToCompletion)]
    [TestCase("cancellation", System.Threading.Tasks.TaskStatus.Canceled)]
    [TestCase("failed reader", System.Threading.Tasks.TaskStatus.Faulted)]
    public async Task An_interrupted_run_kills_the_child_and_its_descendants(
        string cause, System.Threading.Tasks.TaskStatus expected, CancellationToken ct)
    {
        var time = new FakeTimeProvider();
        var reader = new TaskCompletionSource();
        using var caller = new CancellationTokenSource();
        using var child = Shell("sleep 120 & echo started; wait");
        await child.Output.ReadLineAsync(ct);
        var run = child.RunAsync(MoreThanAPipeHolds, reader.Task.WaitAsync, Limit, time, caller.Token);

        if (cause == "timeout")
            time.Advance(Limit);
        else if (cause == "cancellation")
            await caller.CancelAsync();
        else
            reader.SetException(new IOException("the disk is full"));

        Assert.That(await child.Output.ReadToEndAsync(ct), Is.Empty, "the pipe ends when both have exited");
        await Task.WhenAny(run);
        Assert.That(run.Status, Is.EqualTo(expected));
        if (run.IsCompletedSuccessfully)
            Assert.That(await run, Is.Null);
    }

    private static ChildProcess Shell(string script) => ChildProcess.Start(ChildProcess.Piped("sh", ["-c", script]));

    private static string?[] StillOpen(string pipes) =>
        [.. Directory.GetFiles("/proc/self/fd").Select(fd => new FileInfo(fd).LinkTarget).Intersect(pipes.Split())];
}
