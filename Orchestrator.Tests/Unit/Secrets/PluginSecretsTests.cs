using System.Text;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.Tests.Unit.Secrets;

public sealed class PluginSecretsTests
{
    private static readonly TemplateContext Context = new() { TaskId = Assignments.Id(1) };
    private static readonly FileReference Db = new() { Id = new FileId("db"), Name = "db", Target = "db", Mode = 0x100 };
    private static readonly ContainerSpec WithVariable = new() { Image = "app", Secrets = [Db with { Target = "swarmnet.env:DB" }] };

    private DirectoryInfo _memory = null!;

    [SetUp]
    public void SetUp() => _memory = Directory.CreateTempSubdirectory("swarmnet-test-");

    [TearDown]
    public void TearDown() => _memory.Delete(recursive: true);

    [Test]
    public void A_task_waits_for_its_own_value_which_a_template_can_include()
    {
        var (store, conf) = (Start(), Db with { Id = new FileId("conf"), Name = "conf", Target = "conf" });
        store.Apply(new SecretOrConfigSet { Put = [new() { Id = conf.Id, Data = """pw={{secret "db"}}"""u8.ToArray(), IsTemplate = true }] });
        var container = new ContainerSpec { Image = "app", Secrets = [Db], Configs = [conf] };
        store.Apply(Value("other") with { TaskId = Assignments.Id(2) });
        store.Apply(Value("") with { Error = "sealed" });
        var waiting = Assert.Throws<RuntimeException>(() => store.Prepare(container, Context))!;
        Assert.That((waiting.Failure, waiting.Message), Is.EqualTo((RuntimeFailure.Pending, "waiting for secret db from plugin vault: sealed")));

        store.Apply(Value("one"));
        Assert.That(store.Prepare(container, Context)!.Files.Select(file => File.ReadAllText(file.Path)), Is.EqualTo((string[])["one", "pw=one"]));
        store.RemoveAllExcept([]);
        Assert.That(_memory.EnumerateFileSystemInfos(), Is.Empty);
    }

    [Test]
    public void The_first_value_outlives_the_daemon()
    {
        Start().Apply(Value("one"));
        var restarted = Start();
        restarted.Apply(Value("two"));
        Assert.That(restarted.ValuesToRedact(WithVariable, Context).Distinct().Single(), Is.EqualTo("one"));
    }

    [Test]
    public void A_prepared_task_does_not_start_after_a_reboot_has_lost_the_value() => Assert.That(
        () => Start().VerifyFiles(Context.TaskId, WithVariable), Throws.TypeOf<RuntimeException>().With.Message.Contains("were lost"));

    private static ProvidedSecret Value(string text) => new() { TaskId = Context.TaskId, Id = Db.Id, Data = Encoding.UTF8.GetBytes(text) };

    private TaskFileStore Start()
    {
        var store = new TaskFileStore(Path.Combine(_memory.FullName, "files"));
        store.Apply(new SecretOrConfigSet { Put = [new() { Id = Db.Id, Driver = "vault" }] });
        return store;
    }
}
