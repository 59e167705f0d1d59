namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Hosts 1 and 2 are the cluster. Host 3 is a laptop, whose project folder no node can see.</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
public sealed class RemoteDeployLabTests
{
    private const string Compose = """
        services:
          app:
            build: app
            image: team/site:1
            user: "1234"
            command: [sleep, "3600"]
            stop_grace_period: 0s
            deploy: {update_config: {monitor: 1s}}
            volumes: [./app.conf:/app.conf, "./conf/:/conf:ro", ./site:/site, ./data:/data, "./data/in:/in:ro", ./state.db:/state.db]
        """;

    private LabCluster _cluster = null!;
    private int _checkouts;

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task Deployers_build_and_upload_from_a_laptop_without_overwriting_data()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, arguments: ["--host", "tcp://0.0.0.0:2376"]);
        (await _cluster.Daemon(3).SwarmnetAsync("leave")).Succeeded();
        foreach (var space in (string[])["red", "blue"])
        {
            (await _cluster.RunAsync("namespace", "create", space)).Succeeded();
            var context = Path.Join(_cluster.Lab.ProjectOf(3), space);
            (await _cluster.RunAsync("user", "create", space, "--role", $"deployer:{space}", "-o", context)).Succeeded();
            await OnLaptopAsync($"s context import {space} {space}");
        }

        await DeployAsync("red", "one");
        await DeployAsync("blue", "blue");
        Assert.That(await ExecAsync("/conf/show; stat -c %a /conf/key"), Is.EqualTo("one one one one 600"));
        await ExecAsync("echo kept >/data/in/row; echo kept >/state.db");

        Assert.That(
            await DeployAsync("red", "two", "mkdir -p data/in; echo local | tee state.db >data/in/row"),
            Does.Contain("local files in ./data are not sent").And.Contain("local files in ./state.db are not sent"));
        Assert.That(await ExecAsync("/conf/show; cat /in/row /state.db"), Is.EqualTo("two two two two kept kept"));

        var node = (await OnLaptopAsync("s --context red volume inspect --format '{{.Node}}' shop_path.data")).Trim();
        await OnLaptopAsync($"s --context red volume move shop_path.data {(node == "host1" ? "host2" : "host1")}");
        await OnLaptopAsync("s --context red service rollback -q shop_app");
        Assert.That(await ExecAsync("/conf/show; cat /in/row /state.db"), Is.EqualTo("one one one one kept kept"));

        await DeployAsync("red", "two");
        Assert.That(await OnLaptopAsync($"cd {_checkouts}; s --context red stack deploy shop"), Does.Contain("Nothing was changed"));

        await ExecAsync("echo edited >/site/index");
        Assert.That(await DeployAsync("red", "three", exitCode: 6), Does.Contain("not applied to /site,"));
        Assert.That(await ExecAsync("/conf/show; cat /in/row"), Is.EqualTo("three three three edited kept"));
    }

    /// <summary>From a new checkout, in which every file has the version as its content.</summary>
    private Task<string> DeployAsync(string space, string version, string more = "", int exitCode = 0) => OnLaptopAsync($"""
        mkdir {++_checkouts}; cd {_checkouts}; mkdir app conf site; touch state.db
        echo '{Compose}' >compose.yaml
        printf 'FROM busybox:local\nCOPY version /version\n' >app/Dockerfile
        printf '#!/bin/sh\ncat /version /app.conf /conf/key /site/index\n' >conf/show
        echo {version} | tee app/version app.conf conf/key >site/index
        chmod 755 conf/show; chmod 600 conf/key
        {more}
        code=0; s --context {space} stack deploy -q --build shop || code=$?
        [ $code = {exitCode} ]
        """);

    private async Task<string> ExecAsync(string script) =>
        (await OnLaptopAsync($"s --context red exec shop_app sh -ec '{script}'")).Trim().Replace('\n', ' ');

    private async Task<string> OnLaptopAsync(string script)
    {
        var buildKit = await LabTools.RequireBuildKitAsync(_cluster.Manager.Scratch);
        var result = await _cluster.Lab.RunAsync(3, "sh", "-ec", $$"""
            cd {{_cluster.Lab.Project}}
            export XDG_CONFIG_HOME=$PWD DOCKER_HOST=unix://{{_cluster.Lab.Socket(3)}} {{string.Join(' ', buildKit)}}
            s() { {{_cluster.Manager.Program}} "$@"; }
            {{script}}
            """);
        result.Succeeded();
        return result.All;
    }
}
