using Microsoft.AspNetCore.Http;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.WebUi;

namespace Orchestrator.Executable.WebUi;

/// <summary>Aborts a running stream or command when its token expires or is revoked.</summary>
internal sealed class RevocationMonitor(RequestDelegate next, ApiContext api, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public Task InvokeAsync(HttpContext http) =>
        http.Features.Get<WebUiToken>() is { } token ? MonitorAsync(http, token) : next(http);

    private async Task MonitorAsync(HttpContext http, WebUiToken token)
    {
        var response = next(http);
        while (!response.IsCompleted)
        {
            await response.WaitAsync(Interval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!response.IsCompleted && WebUiTokens.Find(api, token.Id) is null)
                http.Abort();
        }
        await response;
    }
}
