using Orchestrator.Control.Store;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.WebUi;

public sealed class TokenAuthorTests
{
    [TestCase(false, "login alice")]
    [TestCase(true, "ada")]
    public async Task The_history_names_the_creator_of_a_web_UI_token(bool hasUsers, string creator)
    {
        await using var rig = await StartAsync();
        await rig.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        rig.Host.Context.WebUi = new("http://127.0.0.1:2378/", () => null);
        rig.User = hasUsers ? await rig.Host.CreateUserAsync("ada", "admin:*") : null;
        rig.Customize = context => context with { LoginName = () => "alice" };
        var token = (await rig.OkAsync("ui --no-open")).Single().Split("#token=")[1];

        (rig.User, rig.Customize) = (new(rig.Host, token), context => context);
        await rig.OkAsync(Deploy, Compose("web:"));

        var author = $"{creator} (web UI token {token.Split('.')[0]})";
        Assert.That(await rig.OkAsync("stack history shop"), Has.Some.EndsWith($"by {author}"));
        var revisions = Expect(200, await rig.Host.GetAsync("/ns/blue/swarmnet/v1/services/shop_web/revisions"));
        Assert.That((string?)revisions.Json[0]!["MadeBy"], Is.EqualTo(author));
    }
}
