using Orchestrator.Core.Options;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.TaskAccess;

namespace Orchestrator.Tests.Unit.TaskAccess;

public sealed class ExecEntrypointTests
{
    [TestCase(null, null, null, "app|")]
    [TestCase(null, "serve", null, "app|serve")]
    [TestCase(null, "serve", "seed", "app|seed")]
    [TestCase("init", null, null, "|init")]
    [TestCase("init", "serve", null, "|init serve")]
    [TestCase("init", "serve", "seed", "|init seed")]
    [TestCase("", "serve", "seed", "|seed")]
    public void The_entrypoint_of_the_image_applies_only_if_the_service_has_none(
        string? entrypoint, string? command, string? given, string expected)
    {
        var request = ExecEntrypoint.AddTo(Request(given), Service(entrypoint, command));
        Assert.That($"{request.EntrypointImage}|{string.Join(' ', request.Command)}", Is.EqualTo(expected));
    }

    [Test]
    public void A_command_line_that_would_be_empty_or_unexpanded_is_refused()
    {
        Assert.That(() => ExecEntrypoint.AddTo(Request(null), Service("", null)), Throws.InstanceOf<ApiException>());
        var expanding = Service("init", "$(PORT)") with
        {
            Labels = StringMap.Empty.Add(ContainerOptions.ExpandsVariables.Label, "true"),
        };
        Assert.That(() => ExecEntrypoint.AddTo(Request(null), expanding), Throws.Exception.Message.Contains("--detach"));
        Assert.That(ExecEntrypoint.AddTo(Request("$(PORT)"), expanding).Command, Is.EqualTo(["init", "$(PORT)"]));
    }

    private static ImmutableArray<string> Words(string? word) => word is null ? [] : [word];

    private static ExecStreamRequest Request(string? word) => new() { TaskId = default, Command = Words(word) };

    private static ServiceSpec Service(string? entrypoint, string? command) => new()
    {
        Name = "web",
        Template = new() { Container = new() { Image = "app", Command = Words(entrypoint), Args = Words(command) } },
    };
}
