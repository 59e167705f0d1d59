using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

public sealed class RouteFailuresTests
{
    [TestCase(502, 0, true)]
    [TestCase(499, 10, true)]
    [TestCase(499, 1, false)]
    [TestCase(501, 0, false)]
    [TestCase(404, 0, false)]
    public void A_route_fails_with_server_errors_and_timeouts_until_a_request_succeeds(int status, int seconds, bool fails)
    {
        var (failures, route) = (new RouteFailures(TimeProvider.System), new HttpRoute { Host = "shop.test" });
        for (var request = 0; request < 5; request++)
            failures.Record(route, status, TimeSpan.FromSeconds(seconds));
        Assert.That(failures.Failing.Any(), Is.EqualTo(fails));
        failures.Record(route, 200, TimeSpan.Zero);
        Assert.That(failures.Failing, Is.Empty);
    }
}
