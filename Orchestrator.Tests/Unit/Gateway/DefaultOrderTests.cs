using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Tests.Unit.Gateway;

/// <summary>The update order of services that state none, through the CLI and the API.</summary>
internal sealed class DefaultOrderTests : RouteFixture
{
    private const string StartFirst = "start-first start-first";
    private const string StopFirst = "stop-first stop-first";

    private Service Web => Host.State.ServiceNamed("web")!;

    [TestCase("--domain a.test", StartFirst)]
    [TestCase("--domain a.test --update-delay 1s --rollback-delay 1s", StartFirst)]
    [TestCase("--domain a.test --mount src=data,dst=/data,readonly", StartFirst)]
    [TestCase("--domain a.test --update-order stop-first", "stop-first start-first")]
    [TestCase("--replicas 2", StopFirst)]
    public async Task A_new_service_with_a_domain_starts_first(string flags, string orders)
    {
        await SucceedAsync(Create("web", flags));
        await SucceedAsync(Update("web", "--env-add A=1"));
        Assert.That(await OrdersAsync(), Is.EqualTo(orders));
    }

    [TestCase("--mount-add src=data,dst=/data")]
    [TestCase("--publish-add mode=host,published=81,target=81")]
    [TestCase("--exclusive")]
    public async Task A_setting_that_forbids_two_tasks_restores_stop_first_also_after_a_round_trip(string flags)
    {
        await SucceedAsync(Create("web", "--domain a.test"));
        var before = Web.Spec;
        var shown = (await Host.GetAsync("/services/web?insertDefaults=true")).Json["Spec"]!.ToJsonString();
        TestUsers.Expect(200, await Host.PostAsync($"/services/web/update?version={Web.Meta.Version}", shown));
        Assert.That(SpecDifferences.Between(Host.State, before, Web.Spec), Is.Empty);
        Assert.That(await OrdersAsync(), Is.EqualTo(StartFirst));

        await SucceedAsync(Update("web", flags));
        Assert.That(await OrdersAsync(), Is.EqualTo(StopFirst));
    }

    [Test]
    public async Task Stop_first_in_a_filled_spec_replaces_the_default()
    {
        await SucceedAsync(Create("web", "--domain a.test"));
        Host.Client.DefaultRequestHeaders.Add("User-Agent", "Go-http-client/1.1");
        var spec = (await Host.GetAsync("/services/web?insertDefaults=true")).Json["Spec"]!;
        spec["UpdateConfig"]!["Order"] = "stop-first";
        TestUsers.Expect(200, await Host.PostAsync($"/services/web/update?version={Web.Meta.Version}", spec.ToJsonString()));
        Assert.That((Web.Spec.Update!.Order, Web.Spec.Rollback!.Order), Is.EqualTo(((UpdateOrder?)UpdateOrder.StopFirst, (UpdateOrder?)null)));
    }

    [Test]
    public async Task A_service_that_an_earlier_version_stored_keeps_stop_first()
    {
        await SucceedAsync(Create("web", "--domain a.test"));
        await Host.ApplyAsync(Change.Update(Web with { Spec = Web.Spec with { HasAutomaticOrder = false } }));
        await SucceedAsync(Update("web", "--env-add A=1"));
        Assert.That(await OrdersAsync(), Is.EqualTo(StopFirst));
    }

    private async Task<string> OrdersAsync()
    {
        var spec = (await Host.GetAsync("/services/web?insertDefaults=true")).Json["Spec"]!;
        return $"{spec["UpdateConfig"]!["Order"]} {spec["RollbackConfig"]!["Order"]}";
    }
}
