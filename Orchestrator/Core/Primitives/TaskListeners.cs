using System.Net.Sockets;
using System.Threading.Channels;

namespace Orchestrator.Core.Primitives;

/// <summary>Listens on the sockets of single tasks. The socket identifies the service whose mount a request came
/// through, which the peer's process does not: other containers can inherit a mount. Thread-safe.</summary>
public sealed class TaskListeners : IDisposable
{
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Socket> _listeners = new(StringComparer.Ordinal);
    private readonly Channel<AcceptedSocket> _accepted = Channel.CreateBounded<AcceptedSocket>(1);

    public ChannelReader<AcceptedSocket> Accepted => _accepted.Reader;

    /// <summary>Receives the path of a socket, and the request that it refused. The running agent sets it.</summary>
    public Action<string, string> Refused { get; set; } = static (_, _) => { };

    /// <summary>Idempotent. Replaces the file that an earlier daemon has left.</summary>
    /// <exception cref="IOException">the socket cannot be created</exception>
    public void Open(string path)
    {
        lock (_lock)
        {
            if (_listeners.ContainsKey(path))
                return;
            var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                File.Delete(path);
                listener.Bind(new UnixDomainSocketEndPoint(path));
                listener.Listen();
            }
            catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException)
            {
                listener.Dispose();
                throw new IOException($"cannot create the socket {path}: {e.Message}", e);
            }
            _listeners[path] = listener;
            _ = AcceptAsync(listener, path); // ends when the listener is disposed
        }
    }

    public void Close(string path)
    {
        lock (_lock)
            if (_listeners.Remove(path, out var listener))
                listener.Dispose(); // also deletes the file
            else if (File.Exists(path))
                File.Delete(path);
    }

    public void Dispose()
    {
        _accepted.Writer.TryComplete();
        lock (_lock)
        {
            foreach (var listener in _listeners.Values)
                listener.Dispose();
            _listeners.Clear();
        }
    }

    private async Task AcceptAsync(Socket listener, string path)
    {
        while (true)
            try
            {
                await _accepted.Writer.WriteAsync(new(await listener.AcceptAsync(), path));
            }
            catch (Exception e) when (e is ObjectDisposedException or ChannelClosedException
                or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                return;
            }
            catch (SocketException) // such as too many open files
            {
                await Task.Delay(AcceptRetryDelay, TimeProvider.System);
            }
    }
}

/// <param name="Path">of the socket that accepted the connection</param>
public sealed record AcceptedSocket(Socket Socket, string Path);
