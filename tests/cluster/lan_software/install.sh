# Installs the software of the guides in the current folder, and creates its data.
set -eu
python3 -m venv venv
venv/bin/pip install --quiet cheroot==11.1.2 Django==5.2.20 jupyterlab==4.7.0 wsgidav==4.4.1
mkdir shop chat notebooks files
(cd chat && echo '{}' > package.json && npm install --silent socket.io@4.8.1)

venv/bin/django-admin startproject shop shop
cd shop
cat ../settings.py >> shop/settings.py
../venv/bin/python manage.py migrate
DJANGO_SUPERUSER_PASSWORD=secret ../venv/bin/python manage.py createsuperuser --noinput \
    --username ann --email ann@example.org
