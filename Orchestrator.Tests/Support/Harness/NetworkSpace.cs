using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.Tests.Support.Harness;

/// <summary>
/// The network namespace of a lab host, the lab client or a task. A socket stays in the namespace of the thread that
/// created it, so this process can send and listen anywhere in a lab.
/// </summary>
internal sealed class NetworkSpace(string path)
{
    private const int NetworkKind = 0x40000000;
    private const int CloseOnExec = 0x80000;
    private const int Stream = 1;
    private const int Datagram = 2;
    private const int Family4 = 2;
    private const int Family6 = 10;

    public static NetworkSpace OfProcess(int pid) => new($"/proc/{pid}/ns/net");

    public Socket Tcp(AddressFamily family = AddressFamily.InterNetwork) => Sockets(1, family, Stream)[0];

    public Socket[] Tcp(int count, AddressFamily family) => Sockets(count, family, Stream);

    public Socket Udp(AddressFamily family = AddressFamily.InterNetwork) => Sockets(1, family, Datagram)[0];

    /// <param name="timeout">Request timeout.</param>
    /// <param name="keepsConnection">Reuses one connection per server. Otherwise each request is load balanced.</param>
    public HttpClient Http(TimeSpan timeout, bool keepsConnection = false) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        PooledConnectionLifetime = keepsConnection ? Timeout.InfiniteTimeSpan : TimeSpan.Zero,
        MaxConnectionsPerServer = keepsConnection ? 1 : int.MaxValue,
        ConnectCallback = async (context, ct) =>
        {
            var address = IPAddress.Parse(context.DnsEndPoint.Host.Trim('[', ']'));
            var socket = Tcp(address.AddressFamily);
            try
            {
                await socket.ConnectAsync(new IPEndPoint(address, context.DnsEndPoint.Port), ct);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
    })
    { Timeout = timeout };

    /// <summary>
    /// Runs the function on a temporary thread in this namespace. The function must not cause the runtime to start
    /// threads, as the first wait on a socket does: they would inherit the namespace and stay in it.
    /// </summary>
    public T Make<T>(Func<T> make)
    {
        T result = default!;
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                using var space = File.OpenHandle(path);
                if (Enter(space, NetworkKind) != 0)
                    throw new Win32Exception(Marshal.GetLastPInvokeError());
                result = make();
            }
            catch (Exception exception) when (exception is Win32Exception or IOException)
            {
                failure = exception;
            }
        });
        thread.Start();
        thread.Join();
        return failure is null ? result : throw new IOException($"{path}: {failure.Message}", failure);
    }

    private Socket[] Sockets(int count, AddressFamily family, int kind)
    {
        var bare = Make(() => Enumerable.Range(0, count).Select(_ => Open(family, kind)).ToArray());
        return Array.ConvertAll(bare, socket => new Socket(new SafeSocketHandle(socket, ownsHandle: true)));
    }

    private static int Open(AddressFamily family, int kind) =>
        Open(family == AddressFamily.InterNetwork ? Family4 : Family6, kind | CloseOnExec, 0) is >= 0 and var socket
            ? socket
            : throw new Win32Exception(Marshal.GetLastPInvokeError());

    [DllImport("libc", EntryPoint = "socket", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int Open(int family, int kind, int protocol);

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int Enter(SafeFileHandle space, int kind);
}
