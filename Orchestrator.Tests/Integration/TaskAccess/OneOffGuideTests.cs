using Orchestrator.Tests.Integration.Backups;

namespace Orchestrator.Tests.Integration.TaskAccess;

/// <summary>Runs the commands for long and one-off work of "Open a shell, copy files and forward ports".</summary>
[Category("Lab"), Category("Long"), NonParallelizable]
internal sealed class OneOffGuideTests : ManualTests
{
    private const string Guide = "../deploy/exec.md";

    [Test]
    public async Task A_detached_command_survives_its_daemon_and_keeps_its_output_and_exit_code()
    {
        await StartClusterAsync(hosts: 1);
        await RunAsync($$"""
            mkdir app; printf '#!/bin/sh\necho "$1 began"; until [ -e go ]; do sleep 1; done; echo ended; exit 3' >app/manage.py
            chmod +x app/manage.py
            {{Create}} --name web --stop-signal KILL --mount type=bind,src=$PWD/app,dst=/app --workdir /app busybox:local sleep 6000
            """);
        var lines = BlocksOf(Guide, "Run a long command")[0].Split('\n');
        var job = await RunAsync($"{lines[1]}; echo $job");
        await Manager.Kill9Async();
        await Manager.StartAgainAsync();
        await AwaitAsync($"job={job}; {lines[2]}", "backfill began");
        await RunAsync("touch app/go");
        var wait = await TryAsync($"job={job}; {lines[3]}");
        Assert.That((wait.ExitCode, wait.Output), Is.EqualTo((3, "3\n")), wait.Errors);
        await AwaitAsync($"swarmnet service logs --raw {job}", "^backfill began\nended\n$");

        var missing = await TryAsync("swarmnet exec --new --detach web no-such-program");
        Assert.That((missing.ExitCode, missing.Errors.Contains("no-such-program")), Is.EqualTo((4, true)), missing.All);
        Assert.That(await RunAsync("swarmnet service rm web >/dev/null; swarmnet service ls -q"), Is.Empty);
        await AwaitAsync($"swarmnet service logs --raw --since 1h {job}", "ended");
    }

    [Test]
    public async Task The_entrypoint_and_a_service_of_a_disabled_profile_run()
    {
        await StartClusterAsync(hosts: 1);
        await RunAsync("""
            cat >compose.yaml <<'END'
            services:
              web: {build: ., init: true, command: [sleep, "6000"], secrets: [shared]}
              seed:
                build: .
                profiles: [tools]
                ports: ["8080:80"]
                depends_on: [web]
                volumes: ["./rows:/rows:ro"]
                secrets: [shared, own]
              debug: {image: "busybox:local", profiles: [tools]}
            secrets: {shared: {file: ./shared}, own: {file: ./own}}
            END
            printf '#!/bin/sh\necho entry; exec "$@"' >entry; printf '#!/bin/sh\necho "rake $1"' >rake; chmod +x entry rake
            printf 'FROM busybox:local\nCOPY entry rake /bin/\nENTRYPOINT ["entry"]\nCMD ["cat", "/rows", "/run/secrets/own"]' >Dockerfile
            for file in shared own rows; do echo $file >$file; done
            swarmnet stack deploy -q --build shop
            """);
        var lines = BlocksOf(Guide, "Replace docker compose run")[0].Split('\n');
        Assert.That(await RunAsync("swarmnet exec --new shop_web rake db:seed"), Is.EqualTo("rake db:seed"));
        Assert.That(await RunAsync(lines[1]), Is.EqualTo("entry\nrake db:seed"));
        Assert.That((await TryAsync("swarmnet exec --new shop_seed true")).ExitCode, Is.EqualTo(3));
        Assert.That(await RunAsync($"{lines[2]} --build"), Is.EqualTo("entry\nrows\nown"));
        await AwaitAsync("swarmnet service ls --format '{{.Name}} {{.Replicas}} {{.Ports}}'", "^shop_seed 0/0 \nshop_web 1/1 \n$");

        var job = await RunAsync($"echo newer >rows; {lines[2]} --detach");
        await AwaitAsync($"swarmnet service wait {job}; swarmnet service logs --raw {job}", "^0\nentry\nnewer\nown\n$");
        var refused = await TryAsync($"echo other >shared; {lines[2]}");
        Assert.That((refused.ExitCode, refused.Errors.Contains("secret shop_shared")), Is.EqualTo((4, true)), refused.All);
        await RunAsync("echo shared >shared; swarmnet stack diff --prune shop");
        Assert.That(await RunAsync("swarmnet stack rm shop >/dev/null; swarmnet service ls -q"), Is.Empty);
    }
}
