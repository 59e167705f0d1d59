using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Tests.Unit.Gateway;

namespace Orchestrator.Tests.Unit.Secrets;

internal sealed class TemplatedFileTests : RouteFixture
{
    [TestCase("{{len .Task.Slot}}", true)]
    [TestCase("{{if .Task.Slot}}len{{end}}", false)]
    public async Task Tasks_are_placed_only_on_agents_that_can_expand_their_files(string text, bool needsNewAgent)
    {
        const AgentCapabilities Released = AgentCapabilities.TaskFiles | AgentCapabilities.Conditions;
        TestUsers.Expect(201, await Host.PostAsync("/configs/create",
            $$"""{"Name":"conf","Templating":{"Name":"golang"},"Data":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(text))}}"}"""));
        Assert.That((await PlanAsync(Released)).Contains("too old", StringComparison.Ordinal), Is.EqualTo(needsNewAgent));
        Assert.That(await PlanAsync(Released | AgentCapabilities.KeepsUnhealthy), Does.Not.Contain("too old").And.Contain("manager1"));
        Assert.That(FormatRules.OfFile(Host.State.ConfigNamed("conf")!) == Formats.Version06, Is.EqualTo(needsNewAgent));

        async Task<string> PlanAsync(AgentCapabilities capabilities)
        {
            var node = Host.State.Node(FakeNode.Id)!;
            await Host.ApplyAsync(Change.Update(node with { Description = node.Description with { Capabilities = capabilities } }));
            return (await RunAsync(Create("web", "--dry-run --config conf"))).Out;
        }
    }
}
