using Orchestrator.Client.Transport;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Executable.WebUi;

/// <summary>Connects a CLI command that the web UI runs to this daemon's socket, with the caller's token.</summary>
/// <param name="browser">the caller's address, for the audit log</param>
internal sealed class CommandConnection(string socketPath, string token, string browser)
{
    private volatile bool _wasDenied;

    public ApiAddress Address => ApiAddress.Parse($"unix://{socketPath}") with
    {
        Decorate = inner => new TokenHandler(inner, token, browser, onDenied: () => _wasDenied = true),
    };

    public bool WasDenied => _wasDenied;

    /// <summary>The base class covers both synchronous and asynchronous requests.</summary>
    private sealed class TokenHandler(HttpMessageHandler inner, string token, string browser, Action onDenied)
        : MessageProcessingHandler(inner)
    {
        protected override HttpRequestMessage ProcessRequest(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Add(ApiAuthenticator.TokenHeader, token);
            request.Headers.Add(AuditRecorder.FromHeader, browser);
            return request;
        }

        protected override HttpResponseMessage ProcessResponse(
            HttpResponseMessage response, CancellationToken cancellationToken)
        {
            if (response.Headers.Contains(ApiAuthenticator.DeniedHeader))
                onDenied();
            return response;
        }
    }
}
