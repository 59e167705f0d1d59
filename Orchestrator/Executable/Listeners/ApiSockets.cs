using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Orchestrator.Core.Primitives.Linux;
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
        await OpenAsync(paths.Full, ApiSocketKind.Task);
        await OpenAsync(paths.ReadOnly, ApiSocketKind.ReadOnlyTask);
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

    private async Task OpenAsync(string path, ApiSocketKind kind)
    {
        await ClearStaleSocketAsync(path);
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

    /// <summary>Deletes the socket of a killed daemon. Fails if anything else has this path.</summary>
    private static async Task ClearStaleSocketAsync(string path)
    {
        const int SocketFile = 12; // S_IFSOCK >> 12
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            if (LibC.statx(LibC.AT_FDCWD, path, LibC.AT_SYMLINK_NOFOLLOW, LibC.STATX_BASIC_STATS, out var status) < 0)
                return; // binding reports any error other than a missing file
            if (status.Mode >> 12 != SocketFile)
                throw new OptionException($"{path} is not a socket: remove it, or choose another path with --socket");
            if (await HasListenerAsync(path))
                throw new OptionException(
                    $"another daemon listens on {path}: stop it, or choose another path with --socket");
            File.Delete(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or SocketException)
        {
            throw new OptionException($"cannot use the socket {path}: {exception.Message}");
        }
    }

    /// <exception cref="SocketException">there may be a listener: access is denied, or its backlog is full</exception>
    private static async Task<bool> HasListenerAsync(string path)
    {
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await probe.ConnectAsync(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused || !File.Exists(path))
        {
            return false;
        }
    }
}
