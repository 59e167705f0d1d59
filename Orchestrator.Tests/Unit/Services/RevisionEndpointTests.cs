using System.Text.Json.Nodes;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Revision history, change preview, rollback, promote and abort.</summary>
public sealed class RevisionEndpointTests
{
    private const string Web = "/swarmnet/v1/services/web";

    private ApiHost host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        host = await ApiHost.StartManagerAsync();
        await host.CreateServiceAsync("web", 3);
    }

    [TearDown]
    public async Task StopAsync() => await host.DisposeAsync();

    [Test]
    public async Task The_history_names_each_change()
    {
        await ChangeAsync(spec => Container(spec)["Env"] = JsonNode.Parse("""["A=1","B=2"]"""));
        await ChangeAsync(spec =>
        {
            Container(spec)["Env"] = JsonNode.Parse("""["A=1","B=3"]""");
            Container(spec)["Args"] = JsonNode.Parse("""["serve","-v"]""");
        });
        var revisions = (await host.GetAsync($"{Web}/revisions?showValues=1")).Json.AsArray();
        Assert.That(revisions.Select(revision => ((int)revision!["Number"]!, (bool)revision["Current"]!)),
            Is.EqualTo(new[] { (1, false), (2, false), (3, true) }));
        Assert.That(revisions[0]!["Changes"], Is.Null);
        Assert.That(revisions[2]!["Changes"]!.ToJsonString(), Is.EqualTo("""
            [{"Field":"TaskTemplate.ContainerSpec.Args","Before":"","After":"serve -v"},{"Field":"TaskTemplate.ContainerSpec.Env","Before":"B=2"},{"Field":"TaskTemplate.ContainerSpec.Env","After":"B=3"}]
            """.Trim()));
    }

    [Test]
    public async Task A_change_preview_writes_nothing()
    {
        var web = host.State.ServiceNamed("web")!;
        await host.AddTaskAsync(web, 1, TaskState.Running, FakeNode.Id.Value);
        var index = host.State.Index;
        Assert.That(await PlanAsync(spec => spec["Mode"]!["Replicated"]!["Replicas"] = 5), Is.EqualTo((1, 0)));
        Assert.That(await PlanAsync(spec => Container(spec)["Image"] = "app:9"), Is.EqualTo((1, 1)));
        Assert.That(await PlanAsync(_ => { }), Is.EqualTo((0, 0)));
        Assert.That(host.State.Index, Is.EqualTo(index));

        async Task<(int Changes, int Replaced)> PlanAsync(Action<JsonNode> change)
        {
            var response = await host.PostAsync($"{Web}/changes", (await SpecAsync(change)).Spec);
            Assert.That(response.Status, Is.EqualTo(200), response.Body);
            return (response.Json["Changes"]!.AsArray().Count, (int)response.Json["Replaced"]!);
        }
    }

    [Test]
    public async Task Rollback_accepts_any_stored_revision()
    {
        await ChangeAsync(spec => Container(spec)["Image"] = "app:2");
        await ChangeAsync(spec => Container(spec)["Image"] = "app:3");
        Assert.That((await host.PostAsync($"{Web}/rollback?to=1&version={WebVersion}", "")).Status, Is.EqualTo(200));
        var web = host.State.ServiceNamed("web")!;
        Assert.That((web.Revision, web.TemplateRevision, web.UpdateStatus!.State), Is.EqualTo((4, 1, UpdateState.RollbackStarted)));
        var gone = await host.PostAsync($"{Web}/rollback?to=9&version={WebVersion}", "");
        Assert.That((gone.Status, gone.Message), Is.EqualTo((404, "service web has no stored revision 9: see swarmnet service history web")));
        Assert.That((await host.PostAsync($"{Web}/rollback?to=x&version={WebVersion}", "")).Status, Is.EqualTo(400));
    }

    [TestCase("promote", UpdateState.Updating)]
    [TestCase("abort", UpdateState.RollbackStarted)]
    public async Task A_paused_update_can_be_promoted_or_aborted(string verb, UpdateState then)
    {
        var none = await host.PostAsync($"{Web}/{verb}?version={WebVersion}", "");
        Assert.That((none.Status, none.Message), Is.EqualTo((409, "no update of service web is in progress or paused")));
        await ChangeAsync(spec => Container(spec)["Image"] = "app:2");
        var web = host.State.ServiceNamed("web")!;
        await host.ApplyAsync(Change.Update(web with { UpdateStatus = web.UpdateStatus! with { State = UpdateState.Paused, Canary = 1 } }));
        var status = (await host.GetAsync("/services/web")).Json["UpdateStatus"]!;
        Assert.That(((string)status["State"]!, (int)status["Canary"]!), Is.EqualTo(("paused", 1)));
        Assert.That((await host.PostAsync($"{Web}/{verb}?version={WebVersion - 1}", "")).Message, Does.Contain("out of sequence"));
        Assert.That((await host.PostAsync($"{Web}/{verb}?version={WebVersion}", "")).Status, Is.EqualTo(200));
        Assert.That(host.State.ServiceNamed("web")!.UpdateStatus!.State, Is.EqualTo(then));
    }

    private ulong WebVersion => host.State.ServiceNamed("web")!.Meta.Version;

    private static JsonNode Container(JsonNode spec) => spec["TaskTemplate"]!["ContainerSpec"]!;

    private async Task ChangeAsync(Action<JsonNode> change)
    {
        var (spec, version) = await SpecAsync(change);
        var response = await host.PostAsync($"/services/web/update?version={version}", spec);
        Assert.That(response.Status, Is.EqualTo(200), response.Body);
    }

    private async Task<(string Spec, ulong Version)> SpecAsync(Action<JsonNode> change)
    {
        var service = (await host.GetAsync("/services/web")).Json;
        change(service["Spec"]!);
        return (service["Spec"]!.ToJsonString(), (ulong)service["Version"]!["Index"]!);
    }
}
