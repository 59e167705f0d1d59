using Orchestrator.Client.Transport;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

/// <summary>Connects a CLI command that the web UI runs to this daemon's socket, with the caller's token.</summary>
/// <param name="browser">the caller's address, for the audit log</param>
internal sealed class CommandConnection(string socketPath, string token, string browser)
{
    private volatile bool _wasDenied;

    public ApiAddress Address =>
        ApiAddress.Parse($"unix://{socketPath}") with { Decorate = inner => new TokenHandler(inner, this) };

    public bool WasDenied => _wasDenied;

    private HttpRequestMessage AddToken(HttpRequestMessage request)
    {
        request.Headers.Add(ApiAuthenticator.TokenHeader, token);
        request.Headers.Add(AuditRecorder.FromHeader, browser);
        return request;
    }

    private HttpResponseMessage Observe(HttpResponseMessage response)
    {
        if (response.Headers.Contains(ApiAuthenticator.DeniedHeader))
            _wasDenied = true;
        return response;
    }

    /// <summary>The base class covers both synchronous and asynchronous requests.</summary>
    private sealed class TokenHandler(HttpMessageHandler inner, CommandConnection connection)
        : MessageProcessingHandler(inner)
    {
        protected override HttpRequestMessage ProcessRequest(
            HttpRequestMessage request, CancellationToken cancellationToken) => connection.AddToken(request);

        protected override HttpResponseMessage ProcessResponse(
            HttpResponseMessage response, CancellationToken cancellationToken) => connection.Observe(response);
    }
}
