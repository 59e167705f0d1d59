using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Backups.RestoreTests;

/// <summary>Serves a <see cref="TestServerStreamRequest"/>. The server does not outlive the stream.</summary>
internal sealed class TestServerSession(AgentContext agent, TestServerStreamRequest request, SpareResources spare)
{
    public async Task RunAsync(NodeStream stream, CancellationToken ct)
    {
        var files = new List<SecretOrConfigContent>();
        while (files.Count < request.FileCount)
            files.Add((await ReadAsync(stream, ct))?.File ?? throw new IOException("the test's files are incomplete"));
        if (!agent.TestServer.TryAcquire(request.Task.TaskId))
        {
            var busy = new TestServerReport { State = TestServerState.Interrupted, Message = "another test is ending" };
            await RespondAsync(stream, () => busy, ct);
            return;
        }
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var server = new TestServer(agent with { Files = agent.Files.With(files), Sockets = null }, request, spare);
        var running = Task.Run(() => server.RunAsync(stop.Token), CancellationToken.None);
        try
        {
            await RespondAsync(stream, () => running.IsFaulted ? throw running.Exception : server.Report, ct);
        }
        finally
        {
            await stop.CancelAndWaitAsync(running);
            agent.TestServer.Release(request.Task.TaskId);
        }
    }

    private async Task RespondAsync(NodeStream stream, Func<TestServerReport> report, CancellationToken ct)
    {
        while (await ReadAsync(stream, ct) is not null)
            await FrameStream.WriteFrameAsync(stream, report(), ct);
    }

    private async Task<TestServerInput?> ReadAsync(NodeStream stream, CancellationToken ct)
    {
        using var deadline = new Deadline(TestServerStreamRequest.PollTimeout, agent.Clock, ct);
        return await FrameStream.ReadFrameAsync<TestServerInput>(
            stream, TestServerStreamRequest.MaxFrameBytes, deadline.Token);
    }
}
