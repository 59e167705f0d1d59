using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Executable.Listeners;

/// <summary>Passes the connections of <see cref="TaskListeners"/> to Kestrel, whose own addresses are fixed once it has
/// started.</summary>
internal sealed class TaskTransport(TaskListeners listeners, ILogger logger)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector, IConnectionListener
{
    private readonly SocketConnectionContextFactory _connections = new(new(), logger);
    private readonly CancellationTokenSource _unbound = new();

    /// <summary>A placeholder that selects this transport.</summary>
    public EndPoint EndPoint { get; } = new UriEndPoint(new Uri("http://tasks"));

    public bool CanBind(EndPoint endpoint) => ReferenceEquals(endpoint, EndPoint);

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new(this);

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            var (socket, path) = await listeners.Accepted.ReadAsync(_unbound.Token);
            var connection = _connections.Create(socket);
            connection.Features.Set(new InspectSocket(request => listeners.Refused(path, request)));
            return connection;
        }
        catch (Exception e) when (e is OperationCanceledException or ChannelClosedException)
        {
            return null;
        }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => new(_unbound.CancelAsync());

    public ValueTask DisposeAsync()
    {
        _connections.Dispose();
        _unbound.Dispose();
        return ValueTask.CompletedTask;
    }
}
