using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Networks.DockerPlugin;

namespace Orchestrator.NodeAgent.Networks.Standalone;

/// <summary>Serves the network helper's requests for standalone containers, one JSON line each way.</summary>
internal sealed partial class AttachSocketServer(AgentContext agent, StandaloneAttacher attacher, KnownNetworks known)
{
    private const int Concurrency = 8;

    /// <summary>Shorter than the helper's timeout, after which it would report this daemon as down.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = agent.Loggers.For("Agents.Guests.GuestServer");
    private readonly Signal _changed = new(agent.Clock);

    public void OnNetworksChanged() => _changed.Set();

    /// <summary>Runs until cancelled. The socket is created only once an attachable network exists.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        while (agent.Options.AttachSocket.Length == 0 || !known.HasAttachable)
            await _changed.WaitAsync(ct);
        while (true)
        {
            try
            {
                await ListenAsync(agent.Options.AttachSocket, ct);
            }
            catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException
                or ArgumentException)
            {
                LogNoSocket(agent.Options.AttachSocket, e.Message);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct);
        }
    }

    private async Task ListenAsync(string path, CancellationToken ct)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, DurableFile.OwnerOnlyDirectory);
        File.Delete(path); // left by an earlier run
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        await Task.WhenAll(Enumerable.Range(0, Concurrency).Select(_ => ServeAsync(listener, ct)));
    }

    private async Task ServeAsync(Socket listener, CancellationToken ct)
    {
        while (true)
        {
            using var connection = await listener.AcceptAsync(ct);
            using var deadline = new Deadline(RequestTimeout, agent.Clock, ct);
            try
            {
                await using var stream = new NetworkStream(connection);
                if (await ReadAsync(stream, deadline.Token) is not { } request)
                    continue;
                var response = await HandleAsync(request, deadline.Token, ct);
                var text = JsonSerializer.SerializeToUtf8Bytes(response, AttachSocketJson.Default.AttachSocketResponse);
                await stream.WriteAsync((byte[])[.. text, (byte)'\n'], ct);
            }
            catch (Exception e) when (!ct.IsCancellationRequested
                && e is IOException or SocketException or JsonException or OperationCanceledException)
            {
                LogRequestFailed(e.Message);
            }
        }
    }

    private async Task<AttachSocketResponse> HandleAsync(
        AttachSocketRequest request, CancellationToken limited, CancellationToken ct)
    {
        try
        {
            return await attacher.HandleAsync(request, limited);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return new(Error: $"no manager responded within {RequestTimeout.TotalSeconds} s: try again");
        }
    }

    /// <returns>null if the stream ends before a complete line</returns>
    private static async Task<AttachSocketRequest?> ReadAsync(Stream stream, CancellationToken ct)
    {
        var buffer = new byte[AttachSocketRequest.MaxLineBytes];
        for (var length = 0; length < buffer.Length;)
        {
            var read = await stream.ReadAsync(buffer.AsMemory(length), ct);
            if (read == 0)
                return null;
            length += read;
            var end = buffer.AsSpan(0, length).IndexOf((byte)'\n');
            if (end >= 0)
                return JsonSerializer.Deserialize(buffer.AsSpan(0, end), AttachSocketJson.Default.Request);
        }
        return null;
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "standalone containers cannot join networks: cannot listen on {Path}: {Error}")]
    private partial void LogNoSocket(string path, string error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "a request to attach or detach a container failed: {Error}")]
    private partial void LogRequestFailed(string error);
}
