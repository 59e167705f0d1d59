using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Backups;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Support.Certificates;
using static Orchestrator.Core.Model.ResticOperation;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>The manager's requests to nodes a and b, which each have their own folder. The secret begins as v0.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PasswordRotationTests
{
    private static readonly BackupRepository Folder = new() { Location = "/backups", PasswordSecret = "restic" };

    private readonly ControlPlane _plane = new();

    /// <summary>The passwords of each node's repository.</summary>
    private readonly Dictionary<string, List<string>> _keys = [];

    private readonly List<ResticOperation> _sent = [];
    private int _version;

    private string[] Problems => [.. BackupProblems.Of(_plane.State, _plane.Now).Select(problem => problem.Id)];

    private BackupPolicy Policy => new BackupCatalog(_plane.State).Policies.Single();

    [SetUp]
    public void Start()
    {
        _plane.AddCluster();
        _plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        _plane.AddNode("a");
        _plane.AddNode("b");
        _plane.PutSecret("restic", "v0");
        _plane.Apply(Change.Create(new BackupPolicy { Volume = "data", Settings = new() { Repository = Folder } }));
    }

    [Test]
    public async Task Every_operation_works_after_many_rotations(
        [Values(ResticOperation.List, Verify, RestoreFiles, RestoreStream, BackUpStream, Prune)] ResticOperation operation)
    {
        await BackUpAsync("a");
        Rotate(9);
        Assert.That((await Client("a").RunAsync(Folder, new() { Operation = operation }, default)).Error, Is.Empty);
        Assert.That(_sent.Count(sent => sent == operation), Is.EqualTo(operation is ResticOperation.List or Verify ? 2 : 1));
        Assert.That(_keys["a"], Is.EqualTo(["v0"]));
    }

    [Test]
    public async Task Each_folder_keeps_its_password_until_it_has_the_new_one()
    {
        await BackUpAsync("a");
        Rotate(1);
        await BackUpAsync("b");
        for (var round = 0; round < 8; round++)
        {
            Rotate(1);
            await BackUpAsync("b");
        }
        Assert.That(_plane.State.Secrets, Has.Count.EqualTo(5));
        var pending = RepositoryPasswords.Pending(_plane.State).Single();
        Assert.That(RepositoryPasswords.NodeFor(_plane.State, pending, new NodeId("b")), Is.EqualTo(new NodeId("a")));
        Assert.That(Problems, Has.Length.EqualTo(1));

        await BackUpAsync("a");
        Assert.That(_keys["a"], Is.EqualTo(["v0", "v9"]));
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public async Task An_existing_repository_that_was_never_opened_survives_rotations()
    {
        _keys["a"] = ["v0"];
        Rotate(9);
        await BackUpAsync("a");
        Assert.That(_keys["a"], Is.EqualTo(["v0", "v9"]));
    }

    [Test]
    public async Task A_key_that_the_user_has_replaced_needs_no_other_and_a_confirmed_password_no_probe()
    {
        await BackUpAsync("a");
        _keys["a"] = ["v1"];
        Rotate(1);
        await BackUpAsync("a");
        await Client("a").RunAsync(Folder, new() { Operation = BackUpStopped }, default);
        Assert.That(_sent, Is.EqualTo([Prepare, Prepare, BackUpStopped]));
    }

    [Test]
    public async Task A_restored_cluster_whose_password_was_retired_uses_the_first_one()
    {
        await BackUpAsync("a");
        for (var round = 0; round < 8; round++)
        {
            Rotate(1);
            await BackUpAsync("a");
        }
        _keys["a"] = ["v0", "v20"];
        var images = Client("a");
        Assert.That((await images.RunAsync(Folder, new() { Operation = ResticOperation.List }, default)).Error, Is.Empty);
        Assert.That((await images.RunAsync(Folder, new() { Operation = RestoreStream }, default)).Error, Is.Empty);
    }

    [Test]
    public async Task Another_secret_inherits_the_password_only_through_a_change_of_the_policy()
    {
        await BackUpAsync("a");
        _plane.PutSecret("next", "other");
        var next = Folder with { PasswordSecret = "next" };
        Assert.That((await Client("a").RunAsync(next, new() { Operation = Prepare }, default)).IsWrongPassword);

        var changed = Policy with { Settings = new() { Repository = next } };
        _plane.Apply([Change.Update(changed), .. KnownRepositories.AfterPolicyChange(_plane.State, Policy, changed, _plane.Now)]);
        _plane.Apply(Change.Delete(_plane.State.In("").SecretNamed("restic")!));
        _plane.Apply([.. KnownRepositories.CleanUp(_plane.State)]);
        var erased = KnownRepositories.Of(_plane.State, "", Folder).Single();
        Assert.That(erased.EarlierPasswords.Add(erased.Password), Is.EqualTo([""]));

        await BackUpAsync("a");
        Assert.That(_keys["a"], Is.EqualTo(["v0", "other"]));
    }

    [Test]
    public async Task A_secret_that_the_policy_gets_during_its_first_backup_inherits_the_password()
    {
        var run = BackupScheduler.NewRun(Policy, "data", "run", _plane.Now);
        await BackUpAsync("a");
        var opened = KnownRepositories.All(_plane.State).Single();
        Assert.That(KnownRepositories.RecordForPolicy(_plane.State, run, opened, _plane.Now), Is.Empty);

        _plane.PutSecret("next", "other");
        var settings = new BackupSettings { Repository = Folder with { PasswordSecret = "next" } };
        _plane.Apply(Change.Update(Policy with { Settings = settings }));
        _plane.Apply([.. KnownRepositories.RecordForPolicy(_plane.State, run, opened, _plane.Now)]);
        await BackUpAsync("a");
        Assert.That(_keys["a"], Is.EqualTo(["v0", "other"]));
    }

    [Test]
    public async Task A_value_that_is_no_password_is_a_problem_and_backups_continue()
    {
        await BackUpAsync("a");
        _plane.PutSecret("restic", "two\nlines");
        await BackUpAsync("a");
        Assert.That(PasswordProblems.Of(_plane.State).Single().Finding.ToString(), Does.Contain("must hold one line"));
    }

    [Test]
    public async Task A_listing_is_repeated_once_if_a_rotation_may_have_removed_a_key([Values] bool isRotating)
    {
        await BackUpAsync("a");
        Rotate(isRotating ? 1 : 0);
        var failures = 1;
        var client = new RepositoryClient(_plane.State, "", new NodeId("a"), (request, _) =>
            Task.FromResult(failures-- > 0 ? new() { Error = "keys/f9ce: no such file" } : Execute("a", request)));

        var result = await client.RunAsync(Folder, new() { Operation = ResticOperation.List }, default);

        Assert.That(result.Error.Length == 0, Is.EqualTo(isRotating));
    }

    [Test]
    public async Task A_rehearsal_adds_no_key()
    {
        await BackUpAsync("a");
        Rotate(1);
        _plane.ChangeCluster(cluster => cluster with { Restores = [new() { Id = "restored", HoldsSchedules = true }] });

        Assert.That(RepositoryPasswords.NodeFor(_plane.State, RepositoryPasswords.Pending(_plane.State).Single(), new NodeId("a")), Is.Null);
        Assert.That(PasswordProblems.Of(_plane.State).Single().Finding.ToString(), Does.Contain("resumed"));
    }

    private void Rotate(int times)
    {
        for (var count = 0; count < times; count++)
            _plane.PutSecret("restic", $"v{++_version}");
    }

    private async Task BackUpAsync(string node)
    {
        var result = await Client(node, isBackup: true).RunAsync(Policy.Settings.Repository, new() { Operation = Prepare }, default);
        Assert.That(result.Error, Is.Empty);
    }

    private RepositoryClient Client(string node, bool isBackup = false) =>
        new(_plane.State, "", new NodeId(node), (request, _) => Task.FromResult(Execute(node, request)))
        {
            AddsKey = isBackup, Opened = isBackup ? RecordAsync : null,
        };

    private Task RecordAsync(KnownRepository opened, bool isNew, CancellationToken ct)
    {
        if (KnownRepositories.Record(_plane.State, opened, isNew, _plane.Now) is { IsEmpty: false } changes)
            _plane.Apply([.. changes]);
        return Task.CompletedTask;
    }

    private ResticResult Execute(string node, ResticStreamRequest request)
    {
        _sent.Add(request.Operation);
        if (!_keys.TryGetValue(node, out var keys))
        {
            if (request.Operation != Prepare || request.RequiresRepository)
                return new() { Error = "there is no repository at /backups", IsRepositoryMissing = true };
            _keys[node] = [request.Access.Password];
            return new() { IsNewRepository = true };
        }
        if (!keys.Contains(request.Access.Password))
            return new() { Error = "the password does not open the repository: check the password secret", IsWrongPassword = true };
        if (request.Operation == AddKey)
            keys.Add(request.Access.NewPassword);
        return new();
    }
}
