namespace Orchestrator.Tests.Integration.Applications;

/// <summary>Replica sets whose members have the names of their services, under PyMongo.</summary>
internal static class MongoDb
{
    private const string Members = "mongo1,mongo2,mongo3";
    private const string Uri = $"mongodb://{Members}/?replicaSet=rs0";

    public static Application OneMember { get; } = new()
    {
        Folder = "mongo-single",
        Images = ["mongodb"],
        Services = ["mongo"],
        Update = new("CacheSizeGB 0.25", "CacheSizeGB 0.5", ["mongo"]),
        Volumes = ["app_data"],
        Backup = "swarmnet volume backup app_data",
        Restore = "swarmnet volume restore app_data",
        HasInternalClient = true,
        Write = "python $CLIENTS/mongo.py mongo $N",
        Read = "python $CLIENTS/mongo.py mongo",
    };

    /// <summary>The other members would overwrite the restored files of one member, so the backup is a dump.</summary>
    public static Application ThreeMembers { get; } = new()
    {
        Folder = "mongo-set",
        Images = ["mongodb"],
        Services = ["mongo1", "mongo2", "mongo3"],
        Update = new("CacheSizeGB 0.25", "CacheSizeGB 0.5", ["mongo1", "mongo2", "mongo3"]),
        Volumes = ["app_data1"],
        Configure = $"swarmnet volume backup --command 'mongodump --uri {Uri} --archive' "
            + $"--restore-command 'mongorestore --uri {Uri} --archive --drop --stopOnError' app_data1",
        Backup = "swarmnet volume backup app_data1",
        Restore = "swarmnet volume restore app_data1",
        HasInternalClient = true,
        Write = $"python $CLIENTS/mongo.py {Members} $N",
        Read = $"python $CLIENTS/mongo.py {Members}",
    };
}
