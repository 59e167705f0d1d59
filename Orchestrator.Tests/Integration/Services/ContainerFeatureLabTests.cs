namespace Orchestrator.Tests.Integration.Services;

/// <summary>One service with the settings of a typical Kubernetes manifest, on the default and on the oldest engine.</summary>
[Category("Lab")]
internal sealed class ContainerFeatureLabTests
{
    private const string Report = """
        id -G; echo "$PASSWORD $URL $WHERE"; stat -c '%n %a %g' /data /open /etc/app/key
        cat /data/conf /etc/app/key /etc/app/more/conf; echo
        echo started >>/data/starts; cat /data/starts; ls -A /data /dev/.swarmnet-volumes 2>/dev/null | grep -v '^/dev' | xargs
        """;

    [Test]
    public Task The_settings_take_effect() => RunAsync(null);

    [Test]
    [Category("Long")]
    public Task The_settings_take_effect_on_the_machines_engine() => RunAsync("/usr/sbin/dockerd");

    private static async Task RunAsync(string? dockerd)
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 1, dockerd: dockerd);
        var (lab, file) = (cluster.Lab, Path.Combine(cluster.Manager.Scratch, "value"));
        async Task<string> Run(params string[] arguments) => (await cluster.RunAsync(arguments)).Succeeded();
        async Task Store(string kind, string verb, string name, string value)
        {
            await File.WriteAllTextAsync(file, value);
            await Run(kind, verb, name, file);
        }

        await Store("secret", "create", "password", "hunter2");
        await Store("config", "create", "conf", "c");
        await Run("network", "create", "-d", "overlay", "--subnet", "10.77.0.0/24", "net");
        await Run("service", "create", "--name", "app", "--no-resolve-image", "--network", "net", "--read-only", "--user", "1000:1000",
            "--run-as-non-root", "--fs-group", "2000", "--expand-variables", "--stop-grace-period", "0s", "--update-monitor", "1s",
            "--secret", "source=password,target=swarmnet.env:PASSWORD", "--secret", "source=password,target=/etc/app/key,mode=0400",
            "--config", "source=conf,target=/data/conf", "--config", "source=conf,target=/etc/app/more/conf",
            "--env", "URL=db://$(PASSWORD)", "--env", "WHERE={{.Node.IP}}", "--env", "IP={{.Task.IP}}",
            "--mount", "source=data-{{.Task.Ordinal}},target=/data,volume-subpath=a/b",
            "--mount", "source=open,target=/open,volume-label=swarmnet.world-writable=true",
            "--startup-exec", """["test","$(URL)","=","db://$(PASSWORD)"]""",
            "--ready-http", ":8080/ok", "--live-tcp", "8080",
            "busybox:local", "httpd", "-f", "-p", "8080", "-h", "/www", "-r", "$(PASSWORD)");
        var first = (await cluster.Api.WaitRunningAsync("app", 1))[0].ContainerId;
        string Expected(string password, string starts) => $"1000 2000\n{password} db://{password} {lab.Address(1)}\n"
            + $"/data 2775 2000\n/open 2777 2000\n/etc/app/key 440 2000\nc{password}c\n{starts}/data: conf starts\n";
        Assert.That(await lab.DockerAsync(1, "exec", first, "sh", "-c", Report), Is.EqualTo(Expected("hunter2", "started\n")));
        Assert.That(await lab.DockerAsync(1, "exec", first, "sh", "-c", "echo $IP"), Does.StartWith("10.77.0."));
        Assert.That(await lab.DockerAsync(1, "ps", "-q", "--no-trunc", "--filter", "volume=data-0"), Is.EqualTo(first + "\n"));

        string[][] views =
        [
            ["inspect", first], ["ps", "--no-trunc"], ["system", "df", "-v", "--format", "json"], ["service", "inspect", "app"],
            ["events", "--since", "1", "--until", "0s", "--filter", "type=container"],
        ];
        foreach (var view in views)
        {
            var shown = (await cluster.Manager.RunAsync(ClientKind.Docker, view)).Succeeded();
            Assert.That(shown, Does.Not.Contain("hunter2").And.Contain(view[0] == "service" ? "PASSWORD" : "hidden"), view[0]);
        }
        Assert.That((await cluster.Manager.RunAsync(ClientKind.Docker, "commit", first)).Errors, Does.Contain("secrets or configs as variables"));

        await Store("secret", "update", "password", "rotated");
        var second = await Eventually.Get("the replacement", async () => (await cluster.Api.WaitRunningAsync("app", 1))[0].ContainerId, id => id != first);
        Assert.That(await lab.DockerAsync(1, "exec", second, "sh", "-c", Report), Is.EqualTo(Expected("rotated", "started\nstarted\n")));

        await Run("service", "rm", "app");
        await Eventually.Get("the release of the subpaths",
            () => Programs.RunAsync(lab.RunIn(1)[0], [.. lab.RunIn(1)[1..], "find", "/run/swarmnet-subpaths", "-mindepth", "2"]),
            found => found.Output.Length == 0);
        Assert.That(await lab.DockerAsync(1, "run", "--rm", "-v", "data-0:/v", "busybox:local", "cat", "/v/a/b/starts"), Is.EqualTo("started\nstarted\n"));
    }
}
