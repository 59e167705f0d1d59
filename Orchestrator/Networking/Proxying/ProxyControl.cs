using System.Net.Sockets;
using Orchestrator.Model;
using Orchestrator.Serialization;

namespace Orchestrator.Networking.Proxying;

/// <summary>The client of the control sockets of a node's proxies: the current one and those that drain.</summary>
internal sealed class ProxyControl(string directory, TimeProvider time)
{
    internal static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <returns>one report for each proxy that runs</returns>
    /// <exception cref="NetworkException">a proxy runs but does not respond</exception>
    public async Task<ImmutableArray<ProxyReport>> SendAsync(ProxyRequest request, CancellationToken ct)
    {
        var sockets = Directory.Exists(directory) ? Directory.GetFiles(directory, ProxyFiles.SocketPattern) : [];
        var reports = await Task.WhenAll(sockets.Select(path => SendAsync(path, request, ct)));
        return [.. reports.OfType<ProxyReport>()];
    }

    /// <returns>null if the proxy has exited</returns>
    /// <exception cref="NetworkException">it does not respond</exception>
    public Task<ProxyReport?> SendAsync(int pid, ProxyRequest request, CancellationToken ct) =>
        SendAsync(Path.Combine(directory, ProxyFiles.Socket(pid)), request, ct);

    private async Task<ProxyReport?> SendAsync(string path, ProxyRequest request, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(Limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), either.Token);
            await using var stream = new NetworkStream(socket);
            await FrameStream.WriteFrameAsync(stream, request, either.Token);
            return await FrameStream.ReadFrameAsync<ProxyReport>(stream, ProxyFiles.MaxFrameBytes, either.Token);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new NetworkException($"the proxy did not respond within {Limit.TotalSeconds:0} s");
        }
    }
}
