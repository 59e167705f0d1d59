CREATE TABLE writes (id uuid PRIMARY KEY);
