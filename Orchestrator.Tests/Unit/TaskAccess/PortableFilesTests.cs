using System.Net.Sockets;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.TaskAccess;

internal sealed class PortableFilesTests
{
    [Test]
    public async Task The_code_for_macOS_agrees_with_statx_except_for_owners_inodes_and_change_times([Values] bool followsLink)
    {
        var root = Directory.CreateTempSubdirectory("portable-").FullName;
        try
        {
            (await Programs.RunAsync("sh", "-ec", """
                cd "$0"; echo text >file; chmod 750 file; touch empty; mkdir folder; mkfifo pipe
                for name in file folder pipe missing to-file; do ln -s $name to-$name; done
                """, root)).Succeeded();
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.Bind(new UnixDomainSocketEndPoint($"{root}/socket"));
            string[] others = ["missing", "missing/below", "file/below", "folder/", "folder/."];
            foreach (var path in Directory.GetFileSystemEntries(root).Concat(others.Select(name => $"{root}/{name}")))
            {
                var expected = FileCalls.Stat(path, followsLink) is { } facts ? facts with { User = 0, Group = 0, Changed = facts.Modified, Inode = null } : null;
                Assert.That(PortableFiles.ManagedStat(path, followsLink), Is.EqualTo(expected), path);
            }
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }
}
