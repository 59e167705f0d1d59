using System.Net.Sockets;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Networks;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>The client of the control sockets of a node's proxies: the current one and those that drain.</summary>
internal sealed class ProxyControl(string directory, TimeProvider time)
{
    internal static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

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

    /// <summary>Receives the services that need a task, until cancelled or until the proxy exits.</summary>
    public async Task WatchActivationsAsync(int pid, Action<ImmutableArray<ServiceId>> received, CancellationToken ct)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(
                new UnixDomainSocketEndPoint(Path.Combine(directory, ProxyFiles.Socket(pid))), ct);
            await using var stream = new NetworkStream(socket);
            await FrameStream.WriteFrameAsync(stream, new ProxyRequest { WatchesActivations = true }, ct);
            while (await FrameStream.ReadFrameAsync<ProxyReport>(stream, ProxyFiles.MaxFrameBytes, ct) is { } report)
                received(report.Activations);
        }
        catch (Exception e) when (e is IOException or SocketException or InvalidDataException
            or OperationCanceledException)
        {
            // The caller connects again if the proxy still runs.
        }
    }

    private async Task<ProxyReport?> SendAsync(string path, ProxyRequest request, CancellationToken ct)
    {
        using var deadline = new Deadline(RequestTimeout, time, ct);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), deadline.Token);
            await using var stream = new NetworkStream(socket);
            await FrameStream.WriteFrameAsync(stream, request, deadline.Token);
            return await FrameStream.ReadFrameAsync<ProxyReport>(stream, ProxyFiles.MaxFrameBytes, deadline.Token);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new NetworkException($"the proxy did not respond within {RequestTimeout.TotalSeconds:0} s");
        }
    }
}
