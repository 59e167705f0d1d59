using System.Globalization;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Reports to the network helper whether a health check or probe has sent a DNS query. A request is the line
/// <c>TASK PROTOCOL PORT</c>, and a response is one byte.</summary>
internal sealed partial class CheckSocketServer(AgentContext agent, KnownNetworks known)
{
    public const byte IsCheck = (byte)'1';

    private const byte IsOther = (byte)'0';
    private const int Concurrency = 8;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = agent.Loggers.For("Agents.CheckSocketServer");
    private readonly Signal _changed = new(agent.Clock);

    public static string RequestFor(TaskPort sender) =>
        FormattableString.Invariant($"{sender.Task.Value} {(sender.IsTcp ? "tcp" : "udp")} {sender.Number}\n");

    public void OnNetworksChanged() => _changed.Set();

    /// <summary>Runs until cancelled. The socket is created once the node has a network.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var path = agent.Options.CheckSocket;
        while (path.Length == 0 || known.Current is not { Networks.IsEmpty: false })
            await _changed.WaitAsync(ct);
        while (true)
        {
            try
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!, DurableFile.OwnerOnlyDirectory);
                File.Delete(path); // left by an earlier run
                using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                listener.Bind(new UnixDomainSocketEndPoint(path));
                listener.Listen();
                await Task.WhenAll(Enumerable.Range(0, Concurrency).Select(_ => ServeAsync(listener, ct)));
            }
            catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException
                or ArgumentException)
            {
                LogNoSocket(path, e.Message);
            }
            await Task.Delay(RetryDelay, agent.Clock, ct);
        }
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
                using var reader = new StreamReader(stream);
                if ((await reader.ReadLineAsync(deadline.Token))?.Split(' ') is not [var task, var protocol, var port]
                    || !int.TryParse(port, CultureInfo.InvariantCulture, out var number))
                    continue;
                var sender = new TaskPort(new(task), number, protocol == "tcp");
                var isCheck = await agent.Runtime.IsOfCheckAsync(sender, deadline.Token);
                await stream.WriteAsync(new[] { isCheck ? IsCheck : IsOther }, deadline.Token);
            }
            catch (Exception e) when (!ct.IsCancellationRequested
                && e is IOException or SocketException or RuntimeException or OperationCanceledException)
            {
                LogRequestFailed(e.Message);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "health checks that call their service may reach other replicas: cannot listen on {Path}: {Error}")]
    private partial void LogNoSocket(string path, string error);

    [LoggerMessage(Level = LogLevel.Debug, Message = "cannot find the sender of a DNS query: {Error}")]
    private partial void LogRequestFailed(string error);
}
