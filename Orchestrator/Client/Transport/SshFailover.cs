namespace Orchestrator.Client.Transport;

/// <summary>Sends requests through ssh to the first healthy one of several hosts, and selects again after a failure.
/// </summary>
/// <remarks>Unlike <see cref="ManagerSelector"/>, it tries one host at a time: each login may prompt the user.
/// No request is repeated here.</remarks>
/// <param name="hosts">in the order of preference</param>
/// <param name="connect">takes a host and options of ssh</param>
internal sealed class SshFailover(
    IReadOnlyList<SshAddress> hosts, Func<SshAddress, string[], HttpMessageHandler> connect, ISshProbe probe)
    : HttpMessageHandler
{
    /// <summary>Covers the TCP connection and the server's greeting, but no prompt.</summary>
    private static readonly string[] ConnectTimeout = ["-o", "ConnectTimeout=10"];

    private readonly SemaphoreSlim _selecting = new(1);

    private readonly Host[] _hosts =
        [.. hosts.Select(address => new Host(address, connect(address, hosts.Count > 1 ? ConnectTimeout : [])))];

    private volatile Host? _selected;
    private volatile Host? _lastFailed;

    public SshAddress Current => (_selected ?? _lastFailed ?? _hosts[0]).Address;

    /// <summary>Call this before each request. If no host is healthy, the first that responds is selected, because
    /// its errors and its diagnosis say why.</summary>
    /// <exception cref="CliException">no host responds</exception>
    public async Task SelectAsync(CancellationToken ct)
    {
        using var permit = await _selecting.AcquireAsync(ct);
        if (_selected is not null)
            return;
        _selected = await FindAsync(ct);
        await probe.SelectedAsync(_selected.Address, ct);
    }

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var host = _selected ?? throw new IOException("a concurrent request has lost the connection");
        try
        {
            using var http = new HttpMessageInvoker(host.Handler, disposeHandler: false);
            return await http.SendAsync(request, cancellationToken);
        }
        catch (Exception e) when (_hosts.Length > 1 && ManagerFailure.IsTransportError(e))
        {
            if (Interlocked.CompareExchange(ref _selected, null, host) == host)
                _lastFailed = host;
            throw;
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _selecting.Dispose();
            foreach (var host in _hosts)
                host.Handler.Dispose();
        }
        base.Dispose(disposing);
    }

    private async Task<Host> FindAsync(CancellationToken ct)
    {
        Host? unhealthy = null;
        List<CliException> failures = [];
        foreach (var host in _hosts.OrderBy(host => host == _lastFailed))
        {
            try
            {
                if (await probe.IsHealthyAsync(ApiAddress.OverSsh(host.Address, host.Handler), ct))
                    return host;
                unhealthy ??= host;
            }
            catch (CliException e) when (_hosts.Length > 1)
            {
                failures.Add(e);
            }
        }
        return unhealthy ?? throw CliException.Transient(
            ExitCode.Unreachable, "no manager is available through ssh",
            string.Join('\n', failures.Select(failure => $"{failure.Message} {failure.Where}")),
            failures.Find(failure => failure.ExitCode == ExitCode.Failed)?.Fix // such as that for a sudo password
                ?? "Check that a manager is up, and that you can log in to it with ssh.");
    }

    private sealed record Host(SshAddress Address, HttpMessageHandler Handler);
}

internal interface ISshProbe
{
    /// <exception cref="CliException">the host does not respond, or must not be used</exception>
    Task<bool> IsHealthyAsync(ApiAddress host, CancellationToken ct);

    Task SelectedAsync(SshAddress host, CancellationToken ct);
}
