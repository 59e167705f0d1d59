using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Tests.Unit.Deployments;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>The history has the user and the Git commit. These tests run the real <c>git</c>.</summary>
public sealed class RevisionOriginTests
{
    private const string DeployFile = "stack deploy -d --resolve-image never -c app/compose.yaml shop";
    private const string Stack = "/ns/blue/swarmnet/v1/stacks/shop";

    private TemporaryDirectory _folder = null!;
    private DeploymentRig _rig = null!;

    [SetUp]
    public async Task CreateRepositoryAsync()
    {
        _folder = new();
        await StartRigAsync();
        await ShellAsync("git init -q . && mkdir app && echo '*.log' >.gitignore");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _rig.DisposeAsync();
        _folder.Dispose();
    }

    [Test]
    public async Task A_revision_has_its_commit_and_a_rollback_has_that_of_its_target()
    {
        var first = await CommitAsync(1, "First release");
        await _rig.OkAsync(DeployFile);
        await _rig.Host.CompleteDeploymentsAsync();
        await ShellAsync("git commit -q --allow-empty -m 'No change'");
        await _rig.OkAsync(DeployFile);
        var second = await CommitAsync(2, "Second release");
        await ShellAsync("touch app/untracked");
        await _rig.OkAsync(DeployFile);
        await _rig.Host.CompleteDeploymentsAsync();
        await _rig.OkAsync("stack rollback -d shop");

        var revisions = await HistoryAsync();
        Assert.That(revisions.Select(item => $"{item!["Commit"]!["Id"]} {item["Commit"]!["Dirty"]} {item["ClientLogin"]} {item["MadeBy"]}"),
            Is.EqualTo((string[])[$"{first} false alice ", $"{second} true alice ", $"{first} false alice "]));
        Assert.That((await _rig.OkAsync("stack history shop")).Select(line => line.Trim()), Is.SupersetOf((string[])
        [
            $"commit {first[..12]}: First release", $"commit {second[..12]} with uncommitted changes: Second release",
            "login alice (stated by the client)",
        ]));
    }

    [Test]
    public async Task A_revision_that_keeps_built_images_also_names_their_commit()
    {
        var built = await CommitAsync(1, "Built");
        await _rig.OkAsync(DeployFile);
        await CommitAsync(2, "Not built");
        await _rig.OkAsync(DeployFile);
        foreach (var revision in _rig.Host.State.All(StoredKinds.StackRevisions).Values)
            await _rig.Host.ApplyAsync(Change.Update(revision with { BuiltImages = ["app@sha256:1"] }));
        Assert.That((await HistoryAsync()).Select(item => (string?)item!["ImageCommit"]?["Id"]), Is.EqualTo([null, built]));
    }

    [TestCase("touch outside app/ignored.log", false)]
    [TestCase("echo >>app/compose.yaml", true)]
    [TestCase("git config status.showUntrackedFiles no && touch app/new", true)]
    public async Task Only_the_project_folder_counts_for_the_mark(string change, bool isDirty)
    {
        await CommitAsync(1, "First");
        await ShellAsync(change);
        await _rig.OkAsync(DeployFile);
        Assert.That((bool)(await HistoryAsync())[0]!["Commit"]!["Dirty"]!, Is.EqualTo(isDirty));
    }

    [TestCase("touch app/ignored.log", false), TestCase("touch app/new", true)]
    [TestCase("touch app/new && git add -A && git commit -qm Second", true)]
    public async Task A_change_during_a_build_counts_for_the_mark(string change, bool isDirty)
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "app/compose.yaml"), Compose("web: build: ."));
        await ShellAsync("git add -A && git commit -qm First");
        var (customize, document) = (_rig.Customize, (JsonNode?)null);
        _rig.Customize = context => customize(context) with
        {
            RunDocker = async (call, output, ct) =>
            {
                if (call.Arguments is not ["save", var tag])
                    return 0;
                await ShellAsync(change);
                await output.WriteAsync(ImageArchives.Legacy(tag, [ImageArchives.Layer("file", "text")]), ct);
                return 0;
            },
        };
        _rig.Intercept = (request, send) =>
        {
            if (request.RequestUri!.AbsolutePath == $"{Stack}/plan")
                document = JsonNode.Parse(request.Content!.ReadAsStream());
            return send();
        };
        var outcome = await _rig.RunAsync($"{DeployFile} --build");
        Assert.That((string?)document?["Commit"]?["Subject"], Is.EqualTo("First"), outcome.Error);
        Assert.That((bool?)document!["Commit"]!["Dirty"] ?? false, Is.EqualTo(isDirty));
    }

    [TestCase("app/web.yaml", true), TestCase("app", true), TestCase("-", false)]
    public async Task Manifests_have_the_commit_of_their_first_file(string source, bool hasCommit)
    {
        var manifest = Kubernetes.ManifestCluster.Deployment("web");
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "app/web.yaml"), manifest);
        await ShellAsync("git add -A && git commit -qm First");
        await _rig.OkAsync($"stack deploy -d --resolve-image never -c {source} shop", manifest);
        Assert.That((string?)(await HistoryAsync())[0]!["Commit"]?["Subject"], Is.EqualTo(hasCommit ? "First" : null));
    }

    [TestCase("true", TestName = "A_repository_without_a_commit_gives_no_fields")]
    [TestCase("mv .git moved", TestName = "A_folder_without_a_repository_gives_no_fields")]
    public async Task No_commit_is_no_error(string change)
    {
        await WriteAsync(1);
        await ShellAsync(change);
        Assert.That((await _rig.RunAsync(DeployFile)).Error, Does.Not.Contain("git").IgnoreCase);
        Assert.That((await HistoryAsync())[0]!["Commit"], Is.Null);
    }

    [TestCase("core.fsmonitor"), TestCase("filter.Mine.clean"), TestCase("filter.Mine.process")]
    public async Task The_repository_starts_no_program(string setting)
    {
        await ShellAsync("echo '* filter=Mine' >.gitattributes");
        await CommitAsync(1, "First");
        await ShellAsync($"git config {setting} 'touch {_folder.Path}/ran; false' && git config filter.Mine.required true"
            + " && touch -d 2001-01-01 app/compose.yaml");
        await _rig.OkAsync(DeployFile);
        Assert.That(Path.Combine(_folder.Path, "ran"), Does.Not.Exist);
        Assert.That((bool)(await HistoryAsync())[0]!["Commit"]!["Dirty"]!, Is.False);
    }

    [Test]
    public async Task An_authenticated_user_needs_no_login_name()
    {
        await CommitAsync(1, "First");
        _rig.User = await _rig.Host.CreateUserAsync("ann", "deployer:blue");
        await _rig.OkAsync(DeployFile);
        var revision = (await HistoryAsync())[0]!;
        Assert.That(((string?)revision["MadeBy"], revision["ClientLogin"]), Is.EqualTo(("ann", (JsonNode?)null)));
    }

    [Test]
    public async Task The_manager_limits_the_texts_and_the_table_has_no_control_characters()
    {
        var document = $$"""
            {"Commit":{"Id":"ID","Subject":"\u001B[2Jx\ny{{new string('z', 300)}}"},"ClientLogin":"\u001B[2J{{new string('b', 300)}}",
             "ResolveImages":"never","Namespaces":[{"Services":[{"Spec":{"Name":"shop_web",
              "Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":{"Image":"app"} } } }]}]}
            """;
        Expect(400, await _rig.Host.PostAsync($"{Stack}/deploy", document));
        Expect(200, await _rig.Host.PostAsync($"{Stack}/deploy", document.Replace("ID", new string('a', 40), StringComparison.Ordinal)));
        var revision = (await HistoryAsync())[0]!;
        Assert.That((((string)revision["Commit"]!["Subject"]!).Length, ((string)revision["ClientLogin"]!).Length), Is.EqualTo((200, 64)));
        Assert.That((await _rig.RunAsync("stack history shop")).Out, Does.Contain(": x yzz").And.Not.Contain("\e"));
    }

    private async Task StartRigAsync()
    {
        _rig = await DeploymentRig.StartAsync();
        _rig.Customize = context => context with
        {
            Folder = _folder.Path, ReadFile = File.ReadAllBytes, RunGit = Git.RunAsync, LoginName = () => "alice",
        };
    }

    private async Task<JsonArray> HistoryAsync() => Expect(200, await _rig.Host.GetAsync($"{Stack}/revisions")).Json.AsArray();

    private Task WriteAsync(int version) =>
        File.WriteAllTextAsync(Path.Combine(_folder.Path, "app/compose.yaml"), Compose($"web: image: registry.test/app:{version}"));

    /// <returns>the commit's ID</returns>
    private async Task<string> CommitAsync(int version, string subject)
    {
        await WriteAsync(version);
        return await ShellAsync($"git add -A && git commit -qm '{subject}' && git rev-parse HEAD");
    }

    private async Task<string> ShellAsync(string script)
    {
        var start = ChildProcess.Helper("/bin/sh", ["-c", script], [("EMAIL", "a@example.test"), ("GIT_AUTHOR_NAME", "a"), ("GIT_COMMITTER_NAME", "a")], null);
        start.WorkingDirectory = _folder.Path;
        using var shell = ChildProcess.Start(start);
        var outcome = await shell.CaptureAsync("", TimeSpan.FromMinutes(1), TimeProvider.System, CancellationToken.None);
        Assert.That(outcome!.ExitCode, Is.Zero, outcome.Errors);
        return outcome.Output.Trim();
    }
}
