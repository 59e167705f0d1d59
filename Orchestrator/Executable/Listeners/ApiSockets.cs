using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.Listeners;

/// <summary>The API's Unix sockets. They must exist before the agent starts containers that mount them.</summary>
internal sealed class ApiSockets : IDisposable
{
    private readonly Dictionary<string, (Socket Socket, ApiSocketKind Kind)> _bound = [];

    public IEnumerable<(string Path, ApiSocketKind Kind)> ForTasks =>
        _bound.Select(socket => (socket.Key, socket.Value.Kind));

    /// <exception cref="OptionException">a path cannot be used, or another daemon serves it</exception>
    /// <remarks>Binds only the sockets for tasks. The daemon's own is left to <see cref="Bind"/>.</remarks>
    public async Task OpenAsync(HostContext context)
    {
        await ClearStaleSocketAsync(context.Options.SocketPath);
        var paths = RuntimeFactory.SocketsOf(context);
        if (!paths.AreAvailable)
            return;
        DataPaths.Create(paths.Folder);
        Open(paths.Full, ApiSocketKind.Task);
        Open(paths.ReadOnly, ApiSocketKind.ReadOnlyTask);
    }

    public Socket Bind(EndPoint address) => _bound.TryGetValue(address.ToString()!, out var bound)
        ? bound.Socket
        : SocketTransportOptions.CreateDefaultBoundListenSocket(address);

    /// <summary>Disposing a bound socket also deletes its file.</summary>
    public void Dispose()
    {
        foreach (var (socket, _) in _bound.Values)
            socket.Dispose();
    }

    private void Open(string path, ApiSocketKind kind)
    {
        File.Delete(path);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _bound[path] = (socket, kind);
        try
        {
            socket.Bind(new UnixDomainSocketEndPoint(path));
            socket.Listen();
        }
        catch (SocketException exception)
        {
            throw new OptionException($"cannot use the socket {path}: {exception.Message}");
        }
    }

    /// <summary>Deletes the socket of a killed daemon. Fails if another daemon is listening on it.</summary>
    private static async Task ClearStaleSocketAsync(string path)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            if (!File.Exists(path))
                return;
            using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await probe.ConnectAsync(new UnixDomainSocketEndPoint(path));
        }
        catch (SocketException)
        {
            File.Delete(path);
            return;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new OptionException($"cannot use the socket {path}: {exception.Message}");
        }
        throw new OptionException($"another daemon listens on {path}: stop it, or choose another path with --socket");
    }
}
