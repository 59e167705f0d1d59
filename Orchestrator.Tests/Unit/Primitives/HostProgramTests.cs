using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Tests.Unit.Primitives;

[CancelAfter(60_000)]
public sealed class HostProgramTests
{
    [Test]
    public async Task A_program_is_killed_with_the_daemon_but_not_with_the_starting_thread(CancellationToken ct)
    {
        var start = HostProgram.StartInfo(["/bin/sh", "-c", "read -r _; exec /usr/bin/setpriv --dump"]);
        ChildProcess? started = null;
        var thread = new Thread(() => started = HostProgram.Start(start, reason => new IOException(reason)));
        thread.Start();
        thread.Join();
        using var child = started!;

        var result = await child.CaptureAsync("\n", TimeSpan.FromSeconds(10), new FakeTimeProvider(), ct);

        Assert.That(result!.Output, Does.Contain("Parent death signal: KILL"));
    }
}
