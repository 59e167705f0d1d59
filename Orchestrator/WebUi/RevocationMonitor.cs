using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orchestrator.Api;
using Orchestrator.Api.Tokens;
using Orchestrator.Model;

namespace Orchestrator.WebUi;

/// <summary>Aborts a running stream or command when its token expires or is revoked.</summary>
internal sealed class RevocationMonitor(RequestDelegate next, ApiContext api, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public async Task InvokeAsync(HttpContext http)
    {
        var token = http.Features.GetRequiredFeature<PageToken>();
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
