using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Traffic;

namespace Orchestrator.Tests.Unit.Traffic;

public sealed class AccessSummaryTests
{
    [TestCase("/orders/7/items/12345/", "/orders/:id/items/:id/")]
    [TestCase("/users/3f2a9c1b-7d4e-4f60-9a1b-abcdefabcdef", "/users/:id")]
    [TestCase("/orders/7.json", "/orders/:id.json")]
    [TestCase("/invoices/INV-20417", "/invoices/INV-:id")]
    [TestCase("/reports/2027-01-04", "/reports/:id")]
    [TestCase("/static/app.3f2a9c1b.js", "/static/app.:id.js")]
    [TestCase("/events/01ARZ3NDEKTSV4RRFFQ69G5FAV", "/events/:id")]
    [TestCase("/customers/cus_Nf4rFeUfNV2Hib", "/customers/cus_:id")]
    public void IDs_are_folded(string path, string folded) => Assert.That(PathPatterns.Of(path), Is.EqualTo(folded));

    [Test]
    public void Names_are_kept(
        [Values("/", "/api/v1/oauth2/s3", "/v1.2/utf-8", "/2fa/setup", "/sha256sums", "/facade/decade", "/internationalization", "/caf%C3%A9")] string path) =>
        Assert.That(PathPatterns.Of(path), Is.EqualTo(path));

    [Test]
    public void A_scanner_displaces_neither_busy_nor_failing_paths_and_the_totals_stay_exact()
    {
        var summary = new AccessSummary();
        summary.Add(Line("/checkout", 500));
        for (var request = 0; request < 20_000; request++)
        {
            summary.Add(Line("/" + string.Concat($"{request}".Select(digit => (char)(digit - '0' + 'k'))), 404));
            if (request >= 10_000)
                summary.Add(Line("/late", 200));
        }
        var result = summary.ToDto();
        Assert.That(result.Paths, Has.Count.AtMost(AccessSummary.MaxPaths + 1));
        Assert.That(result.Paths.Take(3).Select(row => row.Path), Is.EqualTo(["/checkout", AccessSummary.OtherPaths, "/late"]));
        Assert.That((result.Paths[2].Requests, result.Paths.Sum(row => row.Requests)), Is.EqualTo((10_000L, 30_001L)));
        Assert.That(result.Warnings, Has.One.Contains("count as (other)"));
    }

    [Test]
    public void The_percentile_is_within_five_percent_and_ignores_WebSockets()
    {
        var summary = new AccessSummary();
        for (var ms = 1; ms <= 1000; ms++)
        {
            summary.Add(Line("/", 200) with { DurationMs = ms });
            summary.Add(Line("/", 101) with { DurationMs = 1e6 });
        }
        Assert.That(summary.ToDto().Paths.Single().P95Ms, Is.InRange(950, 950 * 1.05));
    }

    private static AccessLogLineDto Line(string path, int status) => new() { Service = "web", Path = path, Status = status, DurationMs = 1 };
}
