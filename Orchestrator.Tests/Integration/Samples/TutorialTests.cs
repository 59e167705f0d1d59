using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Samples;

/// <summary>
/// Follows the tutorial on the manager of an existing cluster, with its variant for backups without a bucket.
/// <c>scripts/machines/try-tutorial.sh</c> adds the installation, ssh and S3.
/// </summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class TutorialTests
{
    private static readonly string Root = Programs.RepositoryRoot;

    [Test]
    public async Task The_commands_work_as_written()
    {
        if (Programs.Find("restic") is null || !Directory.Exists("/usr/lib/python3/dist-packages/psycopg2"))
            Assert.Ignore("needs restic and python3-psycopg2");
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, hosts: 2);
        var lab = cluster.Lab;
        var images = (await Programs.RunAsync($"{Root}/scripts/lab-cache", "images")).Succeeded();
        await Task.WhenAll(lab.DockerAsync(1, "load", "-qi", images), lab.DockerAsync(2, "load", "-qi", images));

        var page = (await File.ReadAllTextAsync($"{Root}/docs/start/tutorial.md"))
            .Replace("RELEASE_URL", $"file://{lab.Project}").Replace("s3:BUCKET_URL", $"{lab.Project}/backups");
        Assert.That(page, Does.Contain(await File.ReadAllTextAsync($"{Root}/samples/guestbook/compose.yaml")));
        await File.WriteAllTextAsync($"{lab.ProjectOf(1)}/page.md",
            Regex.Replace(page, @"(?m)^\$ .*(install\.sh|root@).*\n|--\w+-key-secret \S+", ""));

        using var reader = lab.StartInHost(1, "bash", "-eo", "pipefail", "-c", $"""
            exec 2>&1
            export HOME={lab.Project} PATH={lab.Project}:$PATH no_proxy='*'
            export SWARMNET_HOST=unix://{cluster.Manager.Socket} DOCKER_HOST=unix://{lab.Socket(1)}
            cd
            ln -s "$1" swarmnet
            printf '%s\n' no-progress-meter 'resolve guestbook.test:443:{lab.Address(2)}' >.curlrc
            tar -C "$0/samples" -czf guestbook.tar.gz guestbook
            "$0/scripts/testing/python-image.sh" | docker import - "$(sed -n 's/^FROM //p' "$0/samples/guestbook/Dockerfile")"
            timeout 480 "$0/scripts/testing/follow-tutorial.sh" page.md
            """, Root, cluster.Manager.Program);
        var output = await reader.StandardOutput.ReadToEndAsync();
        await reader.WaitForExitAsync();
        await TestContext.Out.WriteAsync(output);
        Assert.That(reader.ExitCode, Is.Zero, string.Join('\n', output.Split('\n').TakeLast(15)));
        Assert.That(output, Does.Contain(": Guests: Ada, Spam"));
        foreach (var host in new[] { 1, 2 })
            await Eventually.Get($"no volume on host{host}",
                () => lab.DockerAsync(host, "volume", "ls", "-qf", "name=guestbook_"), volumes => volumes.Length == 0);
    }
}
