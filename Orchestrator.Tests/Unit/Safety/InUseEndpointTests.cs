using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Safety;

public sealed class InUseEndpointTests
{
    [TestCase("secrets", """{"ContainerSpec":{"Image":"app","Secrets":[{"SecretID":"@","SecretName":"old","File":{"Name":"k"}}]}}""")]
    [TestCase("configs", """{"ContainerSpec":{"Image":"app","Configs":[{"ConfigID":"@","ConfigName":"old","File":{"Name":"k"}}]}}""")]
    [TestCase("networks", """{"ContainerSpec":{"Image":"app"},"Networks":[{"Target":"@"}]}""")]
    public async Task An_update_keeps_what_it_falls_back_to_and_a_later_rollback_without_it_is_refused(string kind, string template)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var created = await host.PostAsync($"/{kind}/create", kind == "networks" ? """{"Name":"old","Driver":"overlay"}""" : """{"Name":"old","Data":"eA=="}""");
        var id = (string)(created.Json["ID"] ?? created.Json["Id"])!;
        const string without = """{"Name":"app","TaskTemplate":{"ContainerSpec":{"Image":"app"}}}""";
        await host.PostAsync("/services/create", $$"""{"Name":"app","TaskTemplate":{{template.Replace("@", id, StringComparison.Ordinal)}} }""");
        await host.PostAsync($"/services/app/update?version={App().Meta.Version}", without);

        await host.PostAsync("/networks/prune", "");
        Assert.That((await host.SendAsync("DELETE", $"/{kind}/old")).Body, Does.Contain("is in use by"));

        await host.ApplyAsync(Change.Update(App() with { UpdateStatus = App().UpdateStatus! with { State = UpdateState.Completed } }));
        Assert.That((await host.SendAsync("DELETE", $"/{kind}/old")).Body, Is.Empty);
        var rollback = await host.PostAsync($"/services/app/update?version={App().Meta.Version}&rollback=previous", without);
        Assert.That(rollback.Message, Does.Contain("not found"));
        Assert.That(App().Revision, Is.EqualTo(2));

        Service App() => host.State.ServiceNamed("app")!;
    }
}
