using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Tests.Integration.Stacks;

/// <summary>Stacks, secrets and configs on three hosts with real engines, with the stock docker client too.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class StacksLabTests
{
    private readonly string _secret = $"hunter2-{Guid.NewGuid():n}";
    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task UpAsync() => _cluster = await LabCluster.StartAsync(ClientKind.Docker, 3);

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    public async Task A_secret_is_in_the_memory_of_nodes_that_need_it_and_nowhere_else()
    {
        var file = Path.Combine(_cluster.Manager.Scratch, "secret");
        await File.WriteAllTextAsync(file, _secret);
        (await _cluster.RunAsync("secret", "create", "db", file)).Succeeded();
        File.Delete(file);
        var config = Path.Combine(_cluster.Manager.Scratch, "app.conf");
        await File.WriteAllTextAsync(config, "task {{.Task.Slot}} of {{.Service.Name}}");
        (await _cluster.RunAsync("config", "create", "--template-driver", "golang", "app", config)).Succeeded();

        (await _cluster.RunAsync("service", "create", "-d", "--name", "web", "--replicas", "2", "--constraint",
            "node.hostname!=host3", "--stop-grace-period", "1s", "--secret", "source=db,target=db_password,uid=33,mode=0440",
            "--config", "source=app,target=/etc/app/app.conf", "busybox:local", "sh", "-c",
            "sha256sum /run/secrets/db_password; stat -c '%a %u' /run/secrets/db_password; grep -c '/run/secrets/db_password.* - tmpfs' "
                + "/proc/self/mountinfo; cat /etc/app/app.conf; echo; exec sleep 36000")).Succeeded();
        await _cluster.Api.WaitRunningAsync("web", 2);
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(_secret)));
        var logs = await Eventually.Get("what both tasks say",
            async () => (await _cluster.RunAsync("service", "logs", "--raw", "web")).Succeeded(),
            text => text.Contains("task 1 of web") && text.Contains("task 2 of web"));
        Assert.That(logs.Split('\n').Count(line => line.StartsWith(hash, StringComparison.Ordinal)), Is.EqualTo(2), logs);
        Assert.That(logs.Split('\n').Count(line => line == "440 33"), Is.EqualTo(2), logs);
        Assert.That(logs.Split('\n').Count(line => line == "1"), Is.EqualTo(2), logs);
        Assert.That(await HoldersAsync(), Is.EqualTo(new[] { true, true, false }));

        var before = await _cluster.AllContainersAsync();
        for (var host = 1; host <= 3; host++)
            await KillAsync(host);
        Assert.That(await _cluster.AllContainersAsync(), Is.EqualTo(before), "tasks go on with their secrets");
        Assert.That(await HoldersAsync(), Is.EqualTo(new[] { true, true, false }));
        await SearchAsync(before);

        Assert.That((await _cluster.RunAsync("secret", "rm", "db")).All, Does.Contain("is in use by the following service: web"));
        (await _cluster.RunAsync("service", "rm", "web")).Succeeded();
        await _cluster.WaitSpreadAsync(0, 0, 0);
        await Eventually.Get("no secret on any host", HoldersAsync, held => held.All(holds => !holds));
        (await _cluster.RunAsync("secret", "rm", "db")).Succeeded();
        (await _cluster.RunAsync("config", "rm", "app")).Succeeded();
    }

    [Test]
    [Category("Long")]
    public async Task A_stack_is_deployed_changed_rolled_back_and_removed_while_daemons_are_killed()
    {
        var folder = Directory.CreateDirectory(Path.Combine(_cluster.Manager.Scratch, "shop")).FullName;
        var file = Path.Combine(folder, "compose.yaml");
        await File.WriteAllTextAsync(Path.Combine(folder, "db_password"), _secret);
        await File.WriteAllTextAsync(file, """
            services:
              web:
                image: nginx:latest
                ports: ["8080:80"]
                networks: [front, back]
                secrets: [db_password]
                configs: [{source: app, target: /etc/app.conf}]
                stop_grace_period: 1s
                deploy: {replicas: 3}
              worker:
                image: busybox:local
                command: sh -c 'sha256sum /run/secrets/db_password; exec sleep 36000'
                networks: [back]
                secrets: [db_password]
                environment: {ROUND: "1"}
                stop_grace_period: 1s
            networks: {front: , back: }
            secrets: {db_password: {file: ./db_password}}
            configs: {app: {content: "colour=green"}}

            """);
        (await DeployAsync(file)).Succeeded();
        Assert.That((await DeployAsync(file, "--dry-run")).ExitCode, Is.Zero, "the same file once more changes nothing");
        await AnswersAsync();
        var web = await _cluster.Api.WaitRunningAsync("shop_web", 3);
        await KillAsync(2);

        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace("ROUND: \"1\"", "ROUND: \"2\""));
        var preview = await DeployAsync(file, "--dry-run");
        Assert.That(preview.ExitCode, Is.EqualTo(7));
        Assert.That(preview.Output, Does.Contain("shop_worker").And.Contain("ROUND=<hidden>").And.Not.Contain("shop_web"));
        (await DeployAsync(file)).Succeeded();
        await KillAsync(1);
        (await _cluster.Manager.SwarmnetAsync("service", "rollback", "shop_worker")).Succeeded();
        var worker = (await _cluster.Api.ReadAsync("/services/shop_worker"))["Spec"]!["TaskTemplate"]!["ContainerSpec"]!;
        Assert.That((string?)worker["Env"]![0], Is.EqualTo("ROUND=1"));
        Assert.That((await _cluster.Api.WaitRunningAsync("shop_web", 3)).Select(task => task.ContainerId),
            Is.EquivalentTo(web.Select(task => task.ContainerId)), "the other service was left alone");
        await AnswersAsync();
        await SearchAsync(await _cluster.AllContainersAsync());

        await KillAsync(3);
        (await _cluster.Manager.SwarmnetAsync("stack", "rm", "shop")).Succeeded();
        await _cluster.WaitSpreadAsync(0, 0, 0);
        foreach (var path in new[] { "/services", "/secrets", "/configs", "/tasks" })
            Assert.That((await _cluster.Api.ReadAsync(path)).AsArray(), Is.Empty, path);
        Assert.That((await _cluster.Api.GetAsync("/networks")).Body, Does.Not.Contain("shop_"));
        await Eventually.Get("no secret on any host", HoldersAsync, held => held.All(holds => !holds));
    }

    private Task<ProgramResult> DeployAsync(string file, params string[] more) =>
        _cluster.Manager.SwarmnetAsync(["stack", "deploy", "-c", file, .. more, "shop"]);

    private async Task AnswersAsync()
    {
        foreach (var host in Enumerable.Range(1, 3))
            (await _cluster.Lab.ClientAsync("curl", "-sSfm5", $"http://{_cluster.Lab.Address(host)}:8080/")).Succeeded();
    }

    private async Task KillAsync(int host)
    {
        await _cluster.Daemon(host).Kill9Async();
        await _cluster.Daemon(host).StartAgainAsync();
        await _cluster.WaitNodeAsync(host, "ready");
    }

    /// <summary>Which hosts have the secret in a file in memory.</summary>
    private async Task<bool[]> HoldersAsync()
    {
        var held = new List<bool>();
        foreach (var host in Enumerable.Range(1, 3))
        {
            var run = _cluster.Lab.RunIn(host);
            var found = await Programs.RunAsync(run[0], [.. run[1..], "grep", "-rqF", _secret, "/run"]);
            held.Add(found.ExitCode == 0);
        }
        return [.. held];
    }

    /// <summary>Asserts that the secret appears neither in plain text nor in base64 at any alignment.</summary>
    private async Task SearchAsync(ImmutableArray<string> containers)
    {
        var texts = new[] { "", "x", "xx" }
            .Select(before => Convert.ToBase64String(Encoding.UTF8.GetBytes(before + _secret + "xx"))[4..^4]).Append(_secret).ToArray();
        foreach (var host in Enumerable.Range(1, 3))
        {
            var daemon = _cluster.Daemon(host);
            var found = await Programs.RunAsync("grep",
                ["-rlF", .. texts.SelectMany(text => new[] { "-e", text }), daemon.DataDirectory, daemon.Log, _cluster.Lab.Directory]);
            Assert.That(found.Output, Is.Empty, $"host{host}");
        }
        foreach (var container in containers)
            foreach (var host in Enumerable.Range(1, 3))
                if ((await _cluster.ContainersAsync(host)).Contains(container))
                    Search(await _cluster.Lab.DockerAsync(host, "inspect", container), container);
        foreach (var path in new[] { "/secrets", "/services", "/configs", "/tasks", "/nodes", "/info" })
            Search((await _cluster.Api.GetAsync(path)).Body, path);

        void Search(string text, string where) => Assert.That(texts.Where(text.Contains), Is.Empty, where);
    }
}
