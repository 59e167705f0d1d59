using System.Runtime.InteropServices;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Backups;

/// <summary>A backup stops a container and starts it again, which differs between Docker's image stores.</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class ContainerBackupTests : ManualTests
{
    [TestCase(false)]
    [TestCase(true, Category = "Long")]
    public async Task A_backup_keeps_the_modes_of_tmpfs_mounts_and_can_be_restored(bool usesOverlay2)
    {
        const string Modes = "swarmnet exec app stat -c %a /new/cache /private /www /var/run/app /data/new/tmp";
        await StartClusterAsync(hosts: 1, overlay2Hosts: usesOverlay2 ? [1] : []);
        Assert.That(await RunAsync("docker info -f '{{.Driver}}'"), Is.EqualTo(usesOverlay2 ? "overlay2" : "overlayfs"));
        await RunAsync($"""
            docker run --name base busybox:local sh -c 'mkdir -p /var /run && ln -s /run /var/run'
            docker commit --change 'CMD ["sleep", "3600"]' base linked:local
            {Create} --name app --user 1000 --read-only --stop-grace-period 0s --update-monitor 1s \
              --mount src=data,dst=/data --mount type=tmpfs,dst=/new/cache --mount type=tmpfs,dst=/www \
              --mount type=tmpfs,dst=/private,tmpfs-mode=770 --mount type=tmpfs,dst=/var/run/app \
              --mount type=tmpfs,dst=/data/new/tmp linked:local
            swarmnet exec -u root app sh -c 'echo first >/data/rows'
            echo password | swarmnet secret create restic -
            swarmnet volume backup --repository {Repository} --password-secret restic data
            """);
        Assert.That(await RunAsync(Modes), Is.EqualTo("1777\n770\n755\n1777\n1777"), "the image has only /www");

        await RunAsync("swarmnet volume backup data");
        await AwaitAsync("swarmnet exec app cat /data/rows", "first");
        Assert.That(await RunAsync(Modes), Is.EqualTo("1777\n770\n755\n1777\n1777"));

        await RunAsync("swarmnet exec -u root app rm /data/rows; swarmnet volume restore data");
        await AwaitAsync("swarmnet exec app cat /data/rows", "first");
    }

    /// <summary>The engine's buffers hold a download of such a container, so its root does not stay mounted.</summary>
    [Test]
    [Category("Long")]
    public async Task A_backup_keeps_the_mode_of_a_tmpfs_in_a_container_with_few_files()
    {
        const string Mode = "stat -c %a /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -q))/root/cache";
        await StartClusterAsync(hosts: 1);
        await RunAsync($"""
            mkdir tiny && base64 -d <<<{Convert.ToBase64String(PauseProgram.For(RuntimeInformation.OSArchitecture)!)} >tiny/pause
            chmod +x tiny/pause && tar -C tiny -c . | docker import - tiny:local
            {Create} --pull never --name app --read-only --stop-grace-period 0s --update-monitor 1s \
              --mount src=data,dst=/data --mount type=tmpfs,dst=/cache tiny:local /pause
            docker cp tiny/pause $(docker ps -q):/data/rows
            echo password | swarmnet secret create restic -
            swarmnet volume backup --repository {Repository} --password-secret restic data
            swarmnet volume backup data
            """);
        await AwaitAsync(Mode, @"\d+");
        Assert.That(await RunAsync(Mode), Is.EqualTo("1777"));
    }
}
