using Orchestrator.Client.CommandLine;
using Orchestrator.Client.ProjectPaths;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>A one-shot mounts ./app, and a long-running service may mount a path of the project writable.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ProjectFileDigestTests
{
    private readonly string _folder = Directory.CreateTempSubdirectory("swarmnet-project-").FullName;

    private string? _gitIndex;

    [SetUp]
    public void CreateFiles()
    {
        Write("app/sql/first", "one");
        Write("app/uploads/photo", "one");
    }

    [TearDown]
    public void DeleteFiles() => Directory.Delete(_folder, recursive: true);

    [TestCase("app/sql/second", "one", "", ExpectedResult = true)]
    [TestCase("app/sql/first", "two", "", ExpectedResult = true)]
    [TestCase("app/sql/first", "one", "", ExpectedResult = false)]
    [TestCase("app/.git/index", "one", "", ExpectedResult = false)]
    [TestCase("app/uploads/photo", "two", "app/uploads", ExpectedResult = false)]
    [TestCase("app/sql/second", "one", "app/uploads", ExpectedResult = true)]
    [TestCase("app/sql/second", "one", ".", ExpectedResult = true)]
    public async Task<bool> The_digest_follows_the_files_that_no_other_service_writes(string file, string content, string written)
    {
        var before = await DescribeAsync(written);
        Write(file, content);
        Assert.That(before.Digest, Does.StartWith("sha256:"));
        return (await DescribeAsync(written)).Digest != before.Digest;
    }

    [Test]
    public async Task Git_stands_in_for_a_path_that_another_service_writes()
    {
        Assert.That((await DescribeAsync("app")).Problem, Does.Contain("another service can write there"));
        _gitIndex = "100644 aa 0\tapp/sql/first";
        var before = await DescribeAsync("app");
        Write("app/cache", "one");
        Assert.That(await DescribeAsync("app"), Is.EqualTo(before));
        _gitIndex = "100644 bb 0\tapp/sql/first";
        Assert.That((await DescribeAsync("app")).Digest, Does.StartWith("git:").And.Not.EqualTo(before.Digest));
    }

    [Test]
    public async Task A_copy_that_keeps_old_modification_times_is_a_recent_change()
    {
        var old = new DateTime(2001, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        foreach (var path in Directory.GetFileSystemEntries(_folder, "*", SearchOption.AllDirectories))
            File.SetLastWriteTimeUtc(path, old);
        Assert.That((await DescribeAsync("")).ChangedAt!.Value.Year, Is.GreaterThan(old.Year));
    }

    private void Write(string file, string content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Join(_folder, file))!);
        File.WriteAllText(Path.Join(_folder, file), content);
    }

    /// <param name="written">empty for none</param>
    private async Task<ProjectFilesDto> DescribeAsync(string written)
    {
        string[] paths = written.Length == 0 ? ["app"] : ["app", written];
        var plan = new StackPlan
        {
            Name = "shop", Networks = [], Secrets = [], Configs = [], Warnings = [],
            Folder = _folder,
            ProjectPaths = paths.Distinct().ToImmutableSortedDictionary(SourceOf, path => $"./{path}"),
            Services = [.. paths.Select((path, index) => new PlannedService($"s{index}", Spec(path, isOneShot: index == 0), new(new("", "", ""), 0)))],
        };
        var host = new CliContext { Out = TextWriter.Null, Error = TextWriter.Null, RunGit = (_, _, _) => Task.FromResult(_gitIndex) };
        return (await ProjectFileDigests.OfOneShotsAsync(host.WithHostPaths(), isOnNode: true, plan, [], CancellationToken.None)).Single();
    }

    private string SourceOf(string path) => Path.GetFullPath(path, _folder);

    private ServiceSpecDto Spec(string path, bool isOneShot) => new()
    {
        Labels = isOneShot ? new Dictionary<string, string> { [ServiceOptions.Run.Label] = "on-change" } : null,
        TaskTemplate = new() { ContainerSpec = new() { Mounts = [new() { Type = "bind", Source = SourceOf(path), Target = "/app" }] } },
    };
}
