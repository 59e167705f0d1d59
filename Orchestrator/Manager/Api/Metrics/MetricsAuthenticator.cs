using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>The metrics listener needs no credential: every caller may read metrics, and nothing else.</summary>
internal sealed class MetricsAuthenticator : IAuthenticator
{
    private static readonly Caller Scraper = new("metrics scraper", AccessRole.MetricsScraper);

    public ValueTask<Caller> AuthenticateAsync(HttpContext http) => new(Scraper);

    public Task DenyAsync(HttpContext http, Caller caller) => Respond.EmptyAsync(http, StatusCodes.Status403Forbidden);
}
