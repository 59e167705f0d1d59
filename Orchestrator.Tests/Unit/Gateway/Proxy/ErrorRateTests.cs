using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;
using Orchestrator.Tests.Support.Gateway.Proxy;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class ErrorRateTests
{
    /// <param name="minutes">errors and requests of each minute</param>
    /// <returns>the verdict after each minute</returns>
    [TestCase("5/100 5/100 5/100 5/100 5/100 3/100 3/100 0/100 9/100", ExpectedResult = "....!!!..", TestName = "A_sustained_rate_lasts_until_it_has_halved")]
    [TestCase("4/100 4/100 4/100 4/100 4/100 4/100", ExpectedResult = "......", TestName = "A_rate_below_the_limit_is_not_high")]
    [TestCase("3/3 3/3 3/3 3/3 3/3 3/3", ExpectedResult = "......", TestName = "Little_traffic_has_no_rate")]
    [TestCase("0/99 50/99 99/99 99/99 50/99 0/99 9/99", ExpectedResult = ".......", TestName = "The_errors_of_a_deployment_are_not_sustained")]
    [TestCase("9/9 9/9 9/9 9/9 9/9 0/0 0/0", ExpectedResult = "....!!.", TestName = "A_rate_ends_with_the_traffic")]
    public string Verdicts(string minutes)
    {
        var time = new FakeTimeProvider();
        var rate = new ErrorRate(time);
        return string.Concat(minutes.Split(' ').Select(minute =>
        {
            int[] counts = [.. minute.Split('/').Select(int.Parse)];
            for (var request = 0; request < counts[1]; request++)
                rate.Record(request < counts[0] ? 500 : 404, hasFailedLate: false);
            time.Advance(TimeSpan.FromMinutes(1));
            return rate.IsHigh ? '!' : '.';
        }));
    }

    [Test]
    public async Task The_proxy_reports_the_errors_of_tasks_but_not_a_maintenance_page([Values] bool isInMaintenance)
    {
        await using var rig = await ProxyRig.StartAsync();
        var service = ProxyRig.Service("shop", (await rig.TaskAsync("shop.1", TestTask.Fail)).Spec);
        rig.Apply(isInMaintenance ? service.With(new GatewayPolicy { MaintenancePage = "page" }) : service);
        for (var sent = 4; sent <= 4 * ErrorRates.Minutes; sent += 4)
        {
            for (var request = 0; request < 4; request++)
                Assert.That(await rig.RawGetAsync("/"), Does.Match(@"^HTTP/1.1 5\d\d"));
            await Eventually.True("the counted errors", () =>
                rig.Server.Respond(new ProxyRequest { WantsLoad = true }).Load!.Services is [{ Responses: { } total }] && total.Errors() == sent);
            rig.Time.Advance(TimeSpan.FromMinutes(1));
        }
        Assert.That(rig.Report.ErringServices, Has.Length.EqualTo(isInMaintenance ? 0 : 1));
    }
}
