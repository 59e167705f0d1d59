using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using static Orchestrator.Tests.Unit.Deployments.DeploymentRig;

namespace Orchestrator.Tests.Unit.Deployments;

public sealed class UnsetVariableTests
{
    private const string Password = "web: environment: {A: '${PW}'}";

    private static readonly string[] Compared =
    [
        Compose(Password),
        Compose("web: environment: [PW]"),
        Compose("web: environment: ['URL=postgres://u:${PW}@db']"),
        Compose("web: environment: {URL: '${URL}'}"),
        Compose("web: env_file: [{path: app.env}]"),
        Compose("web: env_file: [{path: bare.env}]"),
        Compose("web: command: serve --key=$PW --fast"),
        Compose("web: labels: ['a=${PW}']"),
        Compose("web: deploy: {labels: {a.b: 'x${PW}'}}"),
        Compose("web: image: 'app:1${PW}'"),
        Compose("web: volumes: ['/srv/a${PW}/db:/db']"),
        Compose("web:", "side: x-swarmnet-pod: {of: web, kind: sidecar}, environment: [PW]"),
        Compose("web: configs: [c]") + "configs: {c: {content: 'key=${PW}'}}",
        Compose("web: secrets: [s]") + "secrets: {s: {content: '${PW}'}}\nx-swarmnet-semantics: compose",
    ];

    private static readonly string[] Recorded =
    [
        Compose("web: hostname: 'a${PW}'"),
        Compose("web: secrets: [s]") + "secrets: {s: {content: 'key=${PW}'}}",
        Compose("web: volumes: ['data:/db']") + "volumes: {data: {name: 'data${PW}'}}",
    ];

    [Test]
    public Task An_emptied_value_is_refused([ValueSource(nameof(Compared))] string file, [Values] bool hasRecord) =>
        RefusesAsync(file, hasRecord);

    [TestCaseSource(nameof(Recorded))]
    public Task Any_key_that_had_the_variable_is_protected(string file) => RefusesAsync(file, hasRecord: true);

    [TestCase("web: environment: {A: '${PW:-}'}", "")]
    [TestCase("web: environment: {A: '${PW-}'}", "")]
    [TestCase(Password, "PW=")]
    [TestCase("web: environment: {B: '${PW}', C: }", "")]
    [TestCase("web: environment: {A: kept}, command: 'run ${PW}', build: {context: ., args: {A: '${PW}'}}", "")]
    [TestCase("other: environment: {A: '${PW}'}", "")]
    public async Task A_file_that_means_it_or_empties_nothing_is_deployed(string service, string variables)
    {
        await using var project = await ProjectRig.StartAsync();
        await project.DeployAsync(Compose(Password), "PW=hunter2");
        await project.DeployAsync(Compose(service), variables);
    }

    [Test]
    public async Task A_variable_that_was_never_set_does_not_block_an_edit()
    {
        await using var project = await ProjectRig.StartAsync();
        await project.DeployAsync(Compose("web: command: 'run --verbose ${MORE}', environment: [DEBUG, 'A=${B}']"));
        await project.DeployAsync(Compose("web: command: 'run ${MORE}', environment: [DEBUG, 'A=${B}']"));
    }

    [Test]
    public async Task A_literal_that_becomes_an_unset_variable_is_refused()
    {
        await using var project = await ProjectRig.StartAsync();
        await project.DeployAsync(Compose("web: environment: {A: hunter2}"));
        Assert.That((await project.TryDeployAsync(Compose(Password))).Error, Does.Contain("${PW:-}"));
    }

    [Test]
    public async Task A_value_that_a_command_has_completed_is_not_emptied()
    {
        await using var project = await ProjectRig.StartAsync();
        var file = Compose("web: environment: ['URL=u:${PW}@db']");
        await project.DeployAsync(file);
        await project.Rig.OkAsync("service update -d --env-add URL=u:hunter2@db shop_web");
        Assert.That((await project.TryDeployAsync(file)).ExitCode, Is.EqualTo(ExitCode.Conflict));
    }

    [Test]
    public async Task A_service_that_is_not_selected_neither_blocks_nor_loses_its_protection()
    {
        await using var project = await ProjectRig.StartAsync();
        const string Web = "web: hostname: 'a${PW}', configs: [c]", Config = "configs: {c: {content: 'key=${PW}'}}";
        await project.DeployAsync(Compose(Web, "job:") + Config, "PW=hunter2");
        var file = Compose(Web, "job: user: ann") + Config;
        await project.DeployAsync(file, arguments: "shop job");
        var error = (await project.TryDeployAsync(file, arguments: "shop web")).Error;
        Assert.That(error, Does.Contain("services.web.hostname: the variable PW").And.Contain("configs.c.content: the"));
    }

    private static async Task RefusesAsync(string file, bool hasRecord)
    {
        await using var project = await ProjectRig.StartAsync();
        const string Derived = "URL=u:${PW}@db";
        (project.Files["app.env"], project.Files["bare.env"]) = (Derived, "PW");
        await project.DeployAsync(file, $"PW=hunter2\n{Derived}");
        if (!hasRecord) // as version 0.6 stored it
            await project.Rig.Host.ApplyAsync(
                [.. project.Rig.Host.State.All(StoredKinds.StackRevisions).Values.Select(old => Change.Update(old with { Source = null }))]);
        var before = project.Rig.Host.State;
        var outcome = await project.TryDeployAsync(file, Derived);
        Assert.That(outcome.Error, Does.Contain("PW is not set, which would empty").And.Not.Contain("hunter2"));
        Assert.That((outcome.ExitCode, project.Rig.Host.State), Is.EqualTo((ExitCode.Conflict, before)));
    }
}
