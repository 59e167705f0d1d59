using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>Sends requests to one host's daemon through ssh. If the account may not use the daemon's socket, each
/// connection goes through sudo. The account then needs no rights of its own, which would outlast or exceed those.
/// </summary>
internal sealed class SshConnection : HttpMessageHandler
{
    private readonly CliContext _cli;
    private readonly SshAddress _address;
    private readonly bool _isNamed;
    private readonly HttpMessageInvoker _direct;
    private readonly Lazy<HttpMessageInvoker> _throughSudo;
    private volatile bool _hasResponded; // without sudo

    /// <param name="options">of ssh</param>
    /// <param name="isNamed">the user has named the host, so it may receive the password of a file</param>
    public SshConnection(CliContext cli, SshAddress address, IReadOnlyList<string> options, bool isNamed)
    {
        (_cli, _address, _isNamed) = (cli, address, isNamed);
        _direct = new(ApiConnection.OverStream(() => cli.StartSsh([.. options, .. address.Arguments])));
        _throughSudo = new(() => new(ApiConnection.OverStream(ConnectThroughSudoAsync)));
    }

    private string SocketPath => _address.SocketPath ?? ApiAddress.Default["unix://".Length..];

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        _hasResponded
            ? _direct.Send(request, cancellationToken)
            : SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var ct = cancellationToken;
        // A streamed body cannot be sent twice, so another request finds out whether sudo is needed.
        if (!_hasResponded && !_throughSudo.IsValueCreated && request.Content is not (null or ByteArrayContent))
        {
            using var ping = new HttpRequestMessage(HttpMethod.Get, new Uri(request.RequestUri!, "/_ping"));
            (await SendAsync(ping, ct)).Dispose();
        }
        if (!_throughSudo.IsValueCreated && await TrySendDirectlyAsync(request, ct) is { } response)
            return response;
        try
        {
            return await _throughSudo.Value.SendAsync(request, ct);
        }
        catch (HttpRequestException e) when (e.InnerException is CliException refusal)
        {
            throw refusal.ExitCode is ExitCode.Failed or ExitCode.Usage
                ? new CliException(
                    refusal.ExitCode, $"{_address.Destination} needs sudo to use the daemon: {refusal.Message}",
                    refusal.Where, refusal.Fix)
                : new IOException($"{refusal.Message}\n{refusal.Where}");
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _direct.Dispose();
            if (_throughSudo.IsValueCreated)
                _throughSudo.Value.Dispose();
        }
        base.Dispose(disposing);
    }

    /// <returns>null if the socket is closed to the account, so that the request has had no effect</returns>
    private async Task<HttpResponseMessage?> TrySendDirectlyAsync(HttpRequestMessage request, CancellationToken ct)
    {
        try
        {
            var response = await _direct.SendAsync(request, ct);
            _hasResponded = true;
            return response;
        }
        catch (Exception e) when (
            !_hasResponded && e.GetBaseException() is SshExitException { ExitCode: ExitCode.Unreachable })
        {
            if (await IsSocketClosedAsync(ct))
                return null;
            throw;
        }
    }

    /// <summary>The remote command has the same exit code if no daemon runs.</summary>
    private async Task<bool> IsSocketClosedAsync(CancellationToken ct)
    {
        using var shell = StartShell();
        var socket = MachineShell.Quote(SocketPath);
        try
        {
            return await shell.DefineAsync($"[ -S {socket} ] && [ ! -w {socket} ]", ct);
        }
        catch (CliException)
        {
            return false; // the account gets no shell
        }
    }

    private async Task<Stream> ConnectThroughSudoAsync(CancellationToken ct)
    {
        using var shell = StartShell();
        await shell.LoginAsync(failures => _cli.SudoPasswords.For(_cli, _address, failures, _isNamed), ct);
        return await shell.ExecAsync(_address.RemoteCommand, ct);
    }

    private MachineShell StartShell() => new(_cli.StartSsh(_address.ShellArguments), _cli.Clock);
}
