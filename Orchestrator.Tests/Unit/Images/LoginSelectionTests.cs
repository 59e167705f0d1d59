using System.Text.Json.Nodes;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class LoginSelectionTests
{
    private const string Logins = """
        {"registry.test/team": {"username": "team", "password": "p"},
         "https://registry.test/v2/": {"username": "any", "password": "p"},
         "registry.test/team/web": {"username": "web", "password": "p"}}
        """;

    [TestCase("team/web", "web"), TestCase("team/api", "team"), TestCase("teams/api", "any")]
    public void The_longest_matching_path_selects_the_login(string path, string user)
    {
        Assert.That(ImageName.TryParse($"registry.test/{path}:1", out var image));
        Assert.That(RegistryLogins.FindFor(JsonNode.Parse(Logins), image!).Login?.User, Is.EqualTo(user));
    }
}
